#!/bin/sh
# The steps around a backup that need root. The units run them: see the cases at the end.
# Files of the services are read as their user, and nothing that they say is taken unchecked.
set -eu

data=/var/lib/daybook
token=/etc/daybook/backup-token
# Left by the package's postinst.
mark=/var/lib/daybook-new-installation

as_service() { setpriv --reuid daybook --regid daybook --clear-groups --no-new-privs "$@"; }

as_administrator() { as_service env -i /usr/bin/daybook "$@" --token-file $data/admin-token; }

# Happens once, so a timer that the administrator turns off stays off.
enable_backups() {
    [ -e $mark ] || return 0
    if [ "$(systemctl is-enabled daybook-backup.timer)" != masked ]; then
        systemctl enable daybook-backup.timer
        systemctl start --no-block daybook-backup.timer daybook-backup.service
    fi
    rm $mark
}

# A rehearsal has the real server's settings, which name the real backups.
refuse_rehearsal() {
    as_service tail -n 1 $data/genesis 2>/dev/null | grep -aq '^rehearsal of ' || return 0
    echo "$data is a rehearsal, which is never backed up"
    return 1
}

is_bucket() { case $BACKUP_DIRECTORY in s3://*) ;; *) return 1 ;; esac; }

# With a bucket, daybook-follow makes the nightly backups, on one host of the cluster. Metrics of an
# earlier run on this host would only grow old.
leave_to_follower() {
    is_bucket && [ "${TRIGGER_UNIT-}" = daybook-backup.timer ] || return 0
    [ "$(systemctl is-enabled daybook-follow.service)" != masked ] || return 0
    rm -f /var/lib/daybook-backup/daybook_backup.prom /var/lib/prometheus/node-exporter/daybook_backup.prom
    echo "daybook-follow makes the nightly backups in $BACKUP_DIRECTORY"
    return 1
}

# The follower has read its settings when it started.
refresh_follower() {
    [ /etc/daybook/backup.conf -nt /run/daybook-follow ] || return 0
    systemctl try-restart --no-block daybook-follow.service
}

# A revoked token is still listed, and so is not replaced.
create_token() {
    [ "${DAYBOOK_TOKEN_FILE-}" = $token ] && [ -z "${DAYBOOK_TO-}${DAYBOOK_AS-}" ] || return 0
    as_service test -f $data/admin-token || return 0
    # Without a published address, the administrator's token would go to whoever has the default port.
    systemctl is-active --quiet daybook-serve daybook-gateway || return 0
    if [ -s $token ]; then
        as_service test $data/genesis -nt $token || return 0
        known=$(as_administrator token list --json)
        case $known in *"\"id\":\"$(cut -d _ -f 3 $token)\""*)
            touch $token
            return 0
        esac
    fi
    new=$(as_administrator token create --kind admin --name backup --permission cluster/backup)
    case $new in '' | *[!A-Za-z0-9_-]*) return 1 ;; esac
    (umask 077 && echo "$new" >$token.new)
    sync $token.new
    mv $token.new $token
}

# If the directory's parent is missing, or it held a backup before, its disk is probably not mounted.
create_directory() {
    [ -d "$(dirname -- "$1")" ] || return 0
    as_service grep -s ^daybook_backup_last_success "${DAYBOOK_METRICS-}" | grep -qF -- "\"$1\"" && return 0
    # On a share, root may be unable to change owners.
    as_service mkdir -m 700 -- "$1" 2>/dev/null && return 0
    mkdir -m 700 -- "$1"
    chown -h daybook:daybook -- "$1" || { rmdir -- "$1"; return 1; }
}

# Dated backups from another host have another owner. All other directories and files keep theirs.
adopt_backups() {
    cd -P -- "$1"
    [ "$PWD" = "$(realpath -s -- "$1")" ] || return 0
    for backup in [0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]T*; do
        [ ! -L "$backup" ] && [ -f "$backup/backup" ] || continue
        [ "$(stat -c %U "$backup")" != daybook ] || continue
        chown daybook:daybook .
        find . -maxdepth 1 ! -user daybook \( -type d -o -links 1 \) \
            \( -name lock -o -name latest -o -name unfinished -o -name .last-failure -o -name '*Z.removed' \) \
            -exec chown -hR daybook:daybook {} +
        chown -hR --from="$(stat -c %u "$backup")" daybook:daybook "$backup"
    done
}

case $1 in
enable) enable_backups ;;
allowed) refuse_rehearsal && leave_to_follower ;;
follows) is_bucket && refuse_rehearsal ;;
refresh) refresh_follower ;;
token) create_token ;;
directory)
    if [ -e "$BACKUP_DIRECTORY" ]; then adopt_backups "$BACKUP_DIRECTORY"; else create_directory "$BACKUP_DIRECTORY"; fi
    ;;
*) exit 2 ;;
esac
