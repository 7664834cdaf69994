#!/bin/sh
# Reboots the machine, unless it has already rebooted since the boot id was read.
# Argument: the machine's boot id before the reboot.
read -r boot </proc/sys/kernel/random/boot_id || exit 74
[ "$boot" = "$1" ] || exit 0
# This file marks the pending reboot, because the machine may look healthy until it goes down. The reboot itself deletes the file.
mkdir -p /run/keelson && : >/run/keelson/reboots || exit 74
# The reboot is delayed by a second, so that this command's result still reaches keelson.
systemd-run --quiet --collect --on-active=1 --timer-property=AccuracySec=100ms systemctl reboot && exit
rm -f /run/keelson/reboots
exit 1
