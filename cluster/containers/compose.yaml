# A cluster of three hosts. docs/guides/containers.md says how to start, upgrade and restore it.
name: daybook

x-host: &host
  image: localhost/daybook:latest
  pull_policy: never
  restart: unless-stopped
  # A leader hands over first.
  stop_grace_period: 30s
  # The secret, the bucket's credentials, and any other setting.
  env_file: [{path: .env, required: false}]
  environment:
    DAYBOOK_CLUSTER_HOSTS: db1,db2,db3
    DAYBOOK_CLUSTER_SECRET: ${DAYBOOK_CLUSTER_SECRET:?put it into .env, as docs/guides/containers.md shows}
    DAYBOOK_SHARED_NAME: daybook${CLIENT_NAMES:+,${CLIENT_NAMES}}
    DAYBOOK_BACKUP_DIRECTORY: ${DAYBOOK_BACKUP_DIRECTORY:-/var/backups/daybook}
  networks:
    default:
      aliases: [daybook]
  healthcheck:
    test: ["CMD", "daybook", "health"]
    # Each check starts a process in the container, which costs more than an idle server.
    interval: 15s
    timeout: 15s
    # An empty volume first copies the whole log.
    start_period: 10m
  # Docker's default has no limit.
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "5"}

services:
  db1:
    <<: *host
    # Builds the image of all three, if it is missing.
    build:
      context: ../..
      dockerfile: cluster/containers/Dockerfile
    hostname: db1
    ports: ["${PUBLISH_ON:-127.0.0.1}:7400:7400"]
    volumes: ["db1-data:/var/lib/daybook", "db1-backups:/var/backups/daybook"]
  db2:
    <<: *host
    hostname: db2
    ports: ["${PUBLISH_ON:-127.0.0.1}:7410:7400"]
    volumes: ["db2-data:/var/lib/daybook", "db2-backups:/var/backups/daybook"]
  db3:
    <<: *host
    hostname: db3
    ports: ["${PUBLISH_ON:-127.0.0.1}:7420:7400"]
    volumes: ["db3-data:/var/lib/daybook", "db3-backups:/var/backups/daybook"]

volumes:
  db1-data:
  db1-backups:
  db2-data:
  db2-backups:
  db3-data:
  db3-backups:
