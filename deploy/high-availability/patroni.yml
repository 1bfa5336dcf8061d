# Requires Patroni 4.
scope: parley
name: host${NODE_ID}

etcd3:
  hosts: ${HOST1}:2379,${HOST2}:2379,${HOST3}:2379
  protocol: https
  cacert: ${CONFIG_DIR}/ca.pem
  cert: ${CONFIG_DIR}/host.pem
  key: ${CONFIG_DIR}/host.key

restapi:
  listen: ${ADDRESS}:8008
  connect_address: ${ADDRESS}:8008
  cafile: ${CONFIG_DIR}/ca.pem
  certfile: ${CONFIG_DIR}/host.pem
  keyfile: ${CONFIG_DIR}/host.key
  verify_client: required

ctl:
  cacert: ${CONFIG_DIR}/ca.pem
  certfile: ${CONFIG_DIR}/host.pem
  keyfile: ${CONFIG_DIR}/host.key

# An isolated primary cannot commit without a standby, so its host does not need to be reset.
watchdog:
  mode: "off"

bootstrap:
  initdb:
    - encoding: UTF8
    - locale: C.UTF-8
    - data-checksums
  # Patroni reads this section only once. Change it later with "patronictl edit-config".
  dcs:
    # A standby is promoted when the primary's lease expires. Patroni allows no shorter lease.
    ttl: 20
    loop_wait: 1
    retry_timeout: 9
    # If PostgreSQL crashes and does not recover in this many seconds, a standby takes over.
    primary_start_timeout: 10
    # An absent standby can catch up for this long, within max_slot_wal_keep_size.
    member_slots_ttl: 7d
    # Every commit waits for either of the two standbys, even if neither is available.
    synchronous_mode: quorum
    synchronous_mode_strict: true
    synchronous_node_count: 1
    # The primary keeps running without etcd while it can reach both standbys.
    failsafe_mode: true
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 250
        # An absent standby must not fill the primary's disk.
        max_slot_wal_keep_size: 10GB
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
        wal_retrieve_retry_interval: 1s
        # These settings release the connections and locks of a host that has vanished.
        tcp_keepalives_idle: 2
        tcp_keepalives_interval: 1
        tcp_user_timeout: 5000

postgresql:
  listen: ${ADDRESS}:5432
  connect_address: ${ADDRESS}:5432
  bin_dir: ${POSTGRES_BIN}
  data_dir: ${POSTGRES_HOME}/parley
  pgpass: ${POSTGRES_HOME}/patroni.pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  basebackup:
    checkpoint: fast
  authentication:
    superuser:
      username: postgres
      password: "${SUPERUSER_PASSWORD}"
      sslmode: verify-full
      sslrootcert: ${CONFIG_DIR}/ca.pem
    replication:
      username: replicator
      password: "${REPLICATION_PASSWORD}"
      sslmode: verify-full
      sslrootcert: ${CONFIG_DIR}/ca.pem
  parameters:
    unix_socket_directories: ${POSTGRES_HOME}
    ssl: "on"
    ssl_cert_file: ${CONFIG_DIR}/host.pem
    ssl_key_file: ${CONFIG_DIR}/host.key
  pg_hba:
    - local all,replication all scram-sha-256
    - hostssl all,replication all ${HOST1}/32 scram-sha-256
    - hostssl all,replication all ${HOST2}/32 scram-sha-256
    - hostssl all,replication all ${HOST3}/32 scram-sha-256
