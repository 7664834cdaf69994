#!/bin/sh
# Prints the newest events of an API server's audit log that match a filter (see audit-events.ts for the output).
# Arguments: FOLDER MOST OLDEST SINCE UNTIL VERB USER NAMESPACE RESOURCE
#   OLDEST  files that were last written before this time, in seconds since 1970, are not read
#   An empty part of the filter matches all events.
folder=$1
left=$2
oldest=$3
# The filter is passed in the environment, because `awk -v` would interpret backslashes.
export LC_ALL=C SINCE="$4" UNTIL="$5" VERB="$6" WHO="$7" NAMESPACE="$8" RESOURCE="$9"
if [ ! -e "$folder" ]; then
  echo absent
  exit 0
fi
cd -- "$folder" || exit 74

# The API server writes the fields of an event in a fixed order, and escapes quotes in values. So only a request's or a response's body can look like a field,
# and the bodies are cut out before the fields are compared.
# shellcheck disable=SC2016
program='
function begins(text, start) { return substr(text, 1, length(start)) == start }
function before(text, mark,  at) { at = index(text, mark); return at ? substr(text, 1, at - 1) : text }
function after(text, mark,  at) { at = index(text, mark); return at ? substr(text, at + length(mark)) : "" }
BEGIN {
  since = ENVIRON["SINCE"] ""; until = ENVIRON["UNTIL"] ""; verb = ENVIRON["VERB"] ""; who = ENVIRON["WHO"] ""
  namespace = ENVIRON["NAMESPACE"] ""; part = after(ENVIRON["RESOURCE"], "/"); resource = before(ENVIRON["RESOURCE"] "", "/")
  stamp = ",\"requestReceivedTimestamp\":\""
}
!index($0, "\"verb\":\"" verb) { next }
{
  head = before(before(before($0, ",\"requestObject\":"), ",\"responseObject\":"), stamp)
  done = before(after(head, ",\"verb\":\""), "\"")
  if (verb != "" && done != verb && done != verb "collection") next
  if (who != "" && !index(head, "ser\":{\"username\":\"" who "\"")) next
  object = after(head, ",\"objectRef\":{\"resource\":\"")
  if (resource != "" && !begins(object, resource "\"")) next
  if (part != "" && !index(object, "\"subresource\":\"" part "\"")) next
  if (namespace != "" && !begins(after(object, "\""), ",\"namespace\":\"" namespace "\"") &&
    !begins(object, "namespaces\",\"name\":\"" namespace "\"")) next
  time = substr($0, length(head) + 1)
  while (index(time, stamp)) time = after(time, stamp)
  time = before(time, "\"")
  if (time < since || (until != "" && time >= until)) next
  kept[count++ % most] = head stamp time "\"}"
}
END { for (n = count > most ? count - most : 0; n < count; n++) print kept[n % most] }
'

# take FILE prints the file's matches. It fails when enough events are printed, or when the file is too old.
take() {
  # A rotation may have renamed or deleted the file.
  [ -e "$1" ] || return 0
  [ "$(stat -c %Y -- "$1" || echo "$oldest")" -ge "$oldest" ] || return 1
  found=$(nice -n 19 awk -v most="$left" "$program" "./$1") || {
    [ ! -e "$1" ] || exit 74
    return 0
  }
  if [ -n "$found" ]; then
    printf '%s\n' "$found"
    left=$((left - $(printf '%s\n' "$found" | wc -l)))
  fi
  [ "$left" -gt 0 ]
}

# The names of the rotated files sort by time. An event's stage time says when it was written, but a long request was received much earlier.
for file in audit-*.log audit.log; do
  [ -s "$file" ] || continue
  first=$(head -n 10 -- "$file" | sed -n 's/.*,"stageTimestamp":"\([0-9T:.Z-]*\)".*/\1/p' | head -n 1)
  [ -n "$first" ] || continue
  echo "oldest $first"
  break
done

take audit.log || exit 0
# The rotated files are listed only now, so that a rotation during the command loses no event. Their names sort by time, and the newest is read first.
set --
for file in audit-*.log; do set -- "$file" "$@"; done
for file do
  take "$file" || exit 0
done
