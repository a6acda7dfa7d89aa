# Sets up three storage nodes behind a gateway: see docs/reference/manual-clusters.md. Run it only once.
set -e

# Make the cluster's files.
mkdir -m 700 cluster && cd cluster
daybook init cluster --genesis genesis --admin-token-file admin-token \
  --members 1=db1.example.com:7401,2=db2.example.com:7401,3=db3.example.com:7401
daybook target create-key --genesis genesis
daybook tls make-ca --dir tls
for node in 1 2 3; do daybook tls issue --dir tls --node $node; done
daybook tls issue --dir tls --gateway front
daybook tls issue --dir tls --web --host audit.example.com

# Start the nodes.
for node in 1 2 3; do
  host=root@db$node.example.com
  scp genesis genesis.tlog-key tls/ca.pem $host:/etc/daybook/
  for end in pem key; do scp tls/node-$node.$end $host:/etc/daybook/node.$end; done
  ssh $host "cat >> /etc/daybook/node.conf && systemd-tmpfiles --create daybook.conf &&
    runuser -u daybook -- daybook init node --genesis /etc/daybook/genesis --node $node \
      --data /var/lib/daybook/node &&
    rm /etc/daybook/genesis.tlog-key && systemctl enable --now daybook-node" <<END
DAYBOOK_LISTEN=*:7401
DAYBOOK_PEER_CA=/etc/daybook/ca.pem
DAYBOOK_PEER_CERTIFICATE=/etc/daybook/node.pem
DAYBOOK_PEER_KEY=/etc/daybook/node.key
END
done

# Start the gateway.
host=root@audit.example.com
scp genesis genesis.target-key tls/ca.pem $host:/etc/daybook/
for end in pem key; do
  scp tls/gateway-front.$end $host:/etc/daybook/gateway.$end
  scp tls/web-audit.example.com.$end $host:/etc/daybook/web.$end
done
ssh $host 'cat >> /etc/daybook/gateway.conf && systemctl enable --now daybook-gateway' <<END
DAYBOOK_LISTEN=*:7400
DAYBOOK_TLS_CERTIFICATE=/etc/daybook/web.pem
DAYBOOK_TLS_KEY=/etc/daybook/web.key
DAYBOOK_PEER_CA=/etc/daybook/ca.pem
DAYBOOK_PEER_CERTIFICATE=/etc/daybook/gateway.pem
DAYBOOK_PEER_KEY=/etc/daybook/gateway.key
END
