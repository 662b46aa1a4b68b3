# Five servers on one machine. The addon's docs/containers.md explains how to create the folder
# synced-cluster, the tokens and the file .env, which this file expects next to it.
name: synced

x-program: &program
  image: synced
  # The owner of synced-cluster, whose keys no other user can read.
  user: ${OWNER:?write OWNER=UID:GID to .env}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-server: &server
  <<: *program
  command: [serve, --config, server.toml]
  restart: unless-stopped
  environment:
    SYNCED_API_TOKEN_FILE: /run/secrets/api-token
    SYNCED_API_READ_TOKEN_FILE: /run/secrets/read-token
  secrets: [api-token, read-token]

services:
  synced-1:
    <<: *server
    volumes: ["./synced-cluster/server-1:/var/lib/synced"]
    ports: ["4870:4870/udp", "4870:4870/tcp", "127.0.0.1:4880:4880"]
  synced-2:
    <<: *server
    volumes: ["./synced-cluster/server-2:/var/lib/synced"]
    ports: ["4871:4871/udp", "4871:4871/tcp", "127.0.0.1:4881:4880"]
  synced-3:
    <<: *server
    volumes: ["./synced-cluster/server-3:/var/lib/synced"]
    ports: ["4872:4872/udp", "4872:4872/tcp", "127.0.0.1:4882:4880"]
  synced-4:
    <<: *server
    volumes: ["./synced-cluster/server-4:/var/lib/synced"]
    ports: ["4873:4873/udp", "4873:4873/tcp", "127.0.0.1:4883:4880"]
  synced-5:
    <<: *server
    volumes: ["./synced-cluster/server-5:/var/lib/synced"]
    ports: ["4874:4874/udp", "4874:4874/tcp", "127.0.0.1:4884:4880"]

  # Runs a command in the servers' network: docker compose run --rm admin status
  admin:
    <<: *program
    profiles: [admin]
    volumes: ["./synced-cluster:/var/lib/synced/synced-cluster"]

secrets:
  api-token:
    file: ./api-token
  read-token:
    file: ./read-token
