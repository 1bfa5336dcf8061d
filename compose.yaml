# docker compose up --build --detach, then open http://127.0.0.1:8080
services:
  parley:
    build: .
    image: parley
    # The server must not be PID 1, because PID 1 in a container cannot terminate itself with a signal.
    init: true
    restart: unless-stopped
    stop_grace_period: 20s
    ports:
      - 127.0.0.1:8080:8080
      - 127.0.0.1:8081:8081
      - 127.0.0.1:8082:8082
    volumes:
      - data:/data
      - key:/key
volumes:
  data:
  # Back up this volume: the data cannot be decrypted without the key file.
  key:
