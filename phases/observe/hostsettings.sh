# shellcheck shell=sh disable=SC2154 # probe.sh sets tab.
# setting_facts answers the requests for the spec's host settings, and lists what earlier settings have changed.
setting_facts() ( # requests, one on each line
  set +f
  section file
  [ ! -d /var/lib/clusterctl/originals ] || grep -as '' /dev/null /var/lib/clusterctl/originals/*.entry
  [ ! -e /var/lib/clusterctl/unconfirmed-change ] || { section trial; cat /var/lib/clusterctl/unconfirmed-change; }
  [ ! -e /run/clusterctl-reboot-required ] || { section reboot; echo required; }
  [ "$1" ] || exit 0
  printf %s "$1" | {
    set --
    while IFS=$tab read -r kind name; do
      case $kind in
        package) set -- "$@" "$name" ;;
        owner-id) section owner-id; find "$name" -maxdepth 0 -printf '%U\t%G\t%p\n' 2>/dev/null ;;
        other-unit) # The Id is the requested name, which may be an alias.
          section unit; printf '\nId=%s\n' "$name"
          systemctl show --property=ActiveState,UnitFileState,NeedDaemonReload,ExecReload,Type,RemainAfterExit,Result,ConditionResult,ConditionTimestampMonotonic \
            -- "$name" 2>/dev/null ;;
      esac
    done
    [ $# -eq 0 ] || { section installed; installed_packages "$@"; }
  }
)
