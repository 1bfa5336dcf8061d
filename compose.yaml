# docker compose up --build --detach, then open the setup link in `docker compose logs`
services:
  parley:
    build:
      context: .
      args:
        WITH_FFMPEG: ${WITH_FFMPEG:-yes}
        WITH_UWS: ${WITH_UWS:-yes}
    image: parley
    # The server must not be PID 1, because PID 1 in a container cannot terminate itself with a signal.
    init: true
    restart: unless-stopped
    stop_grace_period: 20s
    # Put any setting in .env. This needs Compose 2.24 or newer.
    env_file:
      - path: .env
        required: false
    environment:
      # The server does not start if .env moves its data out of the volumes.
      PARLEY_REQUIRE_VOLUMES: "on"
      # The optional Cassandra service has no TLS, and publishes no port.
      PARLEY_CLEARTEXT_HOSTS: ${PARLEY_CLEARTEXT_HOSTS:-cassandra}
      # These settings can also come from your shell.
      PARLEY_HTTP_PORT:
      PARLEY_GRPC_PORT:
      PARLEY_WS_PORT: ${PARLEY_WS_PORT:-8082}
      PARLEY_ASSISTANT_URL:
      PARLEY_ASSISTANT_MODEL:
      PARLEY_ASSISTANT_API_KEY:
      PARLEY_ASSISTANT_REASONING_EFFORT:
      PARLEY_ASSISTANT_RATE:
      PARLEY_ASSISTANT_INPUT_BYTES_MAX:
      PARLEY_ASSISTANT_OUTPUT_TOKENS_MAX:
      PARLEY_ASSISTANT_DEADLINE_MS:
      PARLEY_SEARCH_URL:
      PARLEY_SEARCH_PREVIOUS_URL:
      PARLEY_TURN_URLS:
      PARLEY_TURN_SECRET:
      PARLEY_TURN_RELAY_ONLY:
      PARLEY_HISTORY_URL:
      PARLEY_HISTORY_MODE:
      PARLEY_HISTORY_ARCHIVE_AFTER_MS:
    # Lets the assistant reach a model that runs on the host.
    extra_hosts:
      - host.docker.internal:host-gateway
    ports:
      - 127.0.0.1:${PARLEY_HTTP_PORT:-8080}:${PARLEY_HTTP_PORT:-8080}
      - 127.0.0.1:${PARLEY_GRPC_PORT:-8081}:${PARLEY_GRPC_PORT:-8081}
      - 127.0.0.1:${PARLEY_WS_PORT:-8082}:${PARLEY_WS_PORT:-8082}
    volumes:
      - data:/data
      - key:/key
  # Optional: see docs/operate/opensearch.md. It has no password, so do not publish its port.
  opensearch:
    profiles: [opensearch]
    image: opensearchproject/opensearch:3.4.0
    restart: unless-stopped
    environment:
      discovery.type: single-node
      DISABLE_INSTALL_DEMO_CONFIG: "true"
      DISABLE_SECURITY_PLUGIN: "true"
      OPENSEARCH_JAVA_OPTS: -Xms1g -Xmx1g
    volumes:
      - opensearch:/usr/share/opensearch/data
  # Optional relay for calls between networks (docs/operate/calls.md). Start it with --profile calls.
  coturn:
    profiles: [calls]
    image: coturn/coturn:4.18.0-r0
    restart: unless-stopped
    network_mode: host
    environment:
      PARLEY_TURN_SECRET:
    entrypoint:
      - sh
      - -c
      - >-
        umask 077 && sed '/^# Only for coturn 4.6/,/^$$/d' /etc/coturn/turnserver.conf > /tmp/turnserver.conf &&
        printf '\nstatic-auth-secret=%s\n' "$${PARLEY_TURN_SECRET:?must be set}" >> /tmp/turnserver.conf &&
        exec turnserver -c /tmp/turnserver.conf --log-file=stdout
    volumes:
      - ./deploy/coturn/turnserver.conf:/etc/coturn/turnserver.conf:ro
  # Optional storage for old messages (docs/operate/cassandra.md). Start it with --profile cassandra.
  cassandra:
    profiles: [cassandra]
    image: cassandra:5.0
    restart: unless-stopped
    environment:
      MAX_HEAP_SIZE: 1G
      HEAP_NEWSIZE: 200M
    # Parley requires Cassandra to sync each write before acknowledging it.
    entrypoint:
      - sh
      - -c
      - >-
        sed -i -e 's/^commitlog_sync:.*/commitlog_sync: batch/' -e '/^commitlog_sync_period:/d'
        /etc/cassandra/cassandra.yaml && exec docker-entrypoint.sh cassandra -f
    volumes:
      - cassandra:/var/lib/cassandra
volumes:
  opensearch:
  data:
  cassandra:
  # Back up this volume: the data cannot be decrypted without the key file.
  key:
