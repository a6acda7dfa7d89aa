#!/bin/sh
# Renews the certificates in a directory of `daybook setup`, and brings them to their hosts by ssh.
# An archive stays until its host has it, so the next run reaches a host that was down.
set -eu

directory=${1:?name the directory that daybook setup made}
if ! [ -r "$directory/ca.key" ]; then
    echo "cannot read $directory/ca.key. The service has no access to other users' directories:" \
        "move the directory to /srv/daybook-setup, give it to root, and set SETUP_DIRECTORY" >&2
    exit 4
fi
daybook tls renew --dir "$directory"

# A broken connection must not leave a key without its certificate, so the archive arrives first.
# An administrator's own web.pem stays, also on a host whose release lacks `tls unpack`.
install='set -e; archive=$(mktemp); trap "rm $archive" EXIT; cat > "$archive"
    test "$(cksum < "$archive")" = "$sum"
    if daybook tls unpack --help 2>/dev/null | grep -q unpack; then
        daybook tls unpack "$archive" --dir /etc/daybook
    elif openssl verify -no_check_time -trusted /etc/daybook/ca.pem /etc/daybook/web.pem; then
        tar -xf "$archive" -C /etc/daybook
    else
        openssl version
        tar -xf "$archive" -C /etc/daybook --exclude web.pem --exclude web.key
    fi
    systemctl try-reload-or-restart daybook-node daybook-gateway'

status=0
for archive in "$directory"/*.tar; do
    [ -f "${archive%.tar}/node.pem" ] || continue
    # A host's first archive must never be unpacked twice.
    if tar -tf "$archive" | grep -qx founding; then continue; fi
    host=$(basename "$archive" .tar)
    sum=$(cksum < "$archive")
    if ssh -o BatchMode=yes -o ConnectTimeout=20 -o ServerAliveInterval=20 \
        "root@$host" "sum='$sum'; $install" < "$archive"; then
        rm "$archive"
        echo "$host has its new certificates"
    else
        echo "$host did not get its new certificates; the next run tries again" >&2
        status=1
    fi
done
exit $status
