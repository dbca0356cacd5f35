# Three members on one machine, without TLS. Build the image first; see docs/operate/deployment.md.
name: troupe

x-member: &member
  image: ${TROUPE_IMAGE:-troupe:0.7.0}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s

x-settings: &settings
  ETCD_DATA_DIR: /var/lib/troupe/data
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
  ETCD_AUTO_REJOIN: "true"
  ETCD_AUTO_COMPACTION_RETENTION: 1h

services:
  n1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: n1
      ETCD_ADVERTISE_CLIENT_URLS: http://n1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["n1:/var/lib/troupe"]
  n2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: n2
      ETCD_ADVERTISE_CLIENT_URLS: http://n2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["n2:/var/lib/troupe"]
  n3:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: n3
      ETCD_ADVERTISE_CLIENT_URLS: http://n3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["n3:/var/lib/troupe"]

volumes:
  n1:
  n2:
  n3:
