# The runner is the only machine of a cluster with real packages and images. Signing keys and tags go stale without any commit, so this runs every week.
# It removes software and gives a user root. Never run it on a self-hosted runner.
name: prove

on:
  schedule:
    - cron: '17 4 * * 1'
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  prove:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-26.04]
        # The lab cannot build Calico, so its pods run only here. The runners have helm.
        network: [flannel, calico]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false

      - name: Remove Docker, kubectl and swap
        run: |
          sudo systemctl stop docker.socket docker.service containerd.service
          sudo apt-get purge --yes docker-ce docker-ce-cli containerd.io kubectl
          # The image's podman may bring a runc, which would take precedence over the distribution's.
          sudo rm -rf /etc/containerd /var/lib/containerd /var/lib/docker /etc/cni/net.d /usr/local/bin/runc
          # Docker leaves its bridge, and a firewall that drops forwarded packets.
          if [ -e /sys/class/net/docker0 ]; then sudo ip link delete docker0; fi
          sudo iptables --policy FORWARD ACCEPT
          sudo swapoff --all
          sudo sed -i '/\sswap\s/d' /etc/fstab

      - name: Free disk space, because the kubelet evicts pods when less than 15 % is left
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet

      - name: Let keelson log in by SSH, as a user with sudo
        run: |
          mkdir -p ~/.ssh
          ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
          sudo useradd --create-home --shell /bin/bash --password '*' prove
          sudo install -d -m 700 -o prove -g prove /home/prove/.ssh
          sudo install -m 600 -o prove -g prove ~/.ssh/id_ed25519.pub /home/prove/.ssh/authorized_keys
          echo 'prove ALL=(ALL) NOPASSWD: ALL' | sudo tee /etc/sudoers.d/prove
          sudo chmod 440 /etc/sudoers.d/prove
          sudo systemctl start ssh.service

      - name: Create, back up, upgrade, restore and reset a cluster
        run: |
          read -r address _ < <(hostname --all-ip-addresses)
          make prove ARGS="--yes --directory $RUNNER_TEMP/proof --user prove --pod-network ${{ matrix.network }} --control-plane cp-0=$address"

      # The other files of the proof contain keys, so none is uploaded.
      - name: Publish the report
        if: ${{ !cancelled() }}
        run: if [ -f "$RUNNER_TEMP/proof/report.md" ]; then cat "$RUNNER_TEMP/proof/report.md" >>"$GITHUB_STEP_SUMMARY"; fi
