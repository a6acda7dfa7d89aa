# Renews the certificates that set-up.sh has made. Run it in the directory `cluster`.
set -e

daybook tls renew --dir tls
for node in 1 2 3; do
  host=root@db$node.example.com
  for end in pem key; do scp tls/node-$node.$end $host:/etc/daybook/node.$end; done
  ssh $host systemctl reload daybook-node
done
host=root@audit.example.com
for end in pem key; do
  scp tls/gateway-front.$end $host:/etc/daybook/gateway.$end
  scp tls/web-audit.example.com.$end $host:/etc/daybook/web.$end
done
ssh $host systemctl reload daybook-gateway
