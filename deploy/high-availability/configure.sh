#!/bin/sh
# Fills in the templates of this folder, and creates the passwords and private certificates that they use.
# A later run with the same output folder keeps the passwords and the CA, and renews the hosts' certificates.
set -eu
fail() {
  echo "$1" >&2
  exit 2
}
[ $# = 2 ] || fail 'Usage: configure.sh SITE_FILE OUTPUT_FOLDER'
command -v envsubst >/dev/null || fail 'envsubst is missing. Run: apt-get install gettext-base'
command -v openssl >/dev/null || fail 'openssl is missing. Run: apt-get install openssl'
templates=$(cd "$(dirname "$0")" && pwd)

# Windows editors add carriage returns and a byte order mark. The values are ASCII, to which UTF-16 only adds zero bytes.
site=$(LC_ALL=C sed -E -e 's/\x00|\r//g' -e '1s/^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)//' "$1")
set -a
eval "$site"
for name in DOMAIN PROXY_CERTIFICATE FILES_DIR CONFIG_DIR POSTGRES_HOME POSTGRES_BIN; do
  printenv $name | grep -Eqx '[A-Za-z0-9_./-]+' || fail "Set $name in $1, using only letters, digits and _ . / -"
done
for name in HOST1 HOST2 HOST3 PROXY; do
  printenv $name | grep -Eqx '([0-9]+\.){3}[0-9]+' || fail "Set $name in $1 to an IPv4 address."
done
printenv OUTAGE_REFRESH | grep -Eqx 'on|off' || fail "Set OUTAGE_REFRESH in $1 to on or off."

umask 077
mkdir -p "$2"
cd "$2"
if [ ! -f passwords.env ]; then
  for name in SUPERUSER REPLICATION DATABASE; do
    echo "${name}_PASSWORD=$(openssl rand -hex 24)"
  done >passwords.env
fi
# shellcheck source=/dev/null
. ./passwords.env

create_certificate() {
  file=$1
  shift
  openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out "$file.key"
  openssl req -new -x509 -days 3650 -key "$file.key" -out "$file.pem" "$@"
}
[ -f ca.pem ] || create_certificate ca -subj '/CN=Parley database CA' -addext keyUsage=critical,keyCertSign

for NODE_ID in 1 2 3; do
  ADDRESS=$(printenv HOST$NODE_ID)
  host=host$NODE_ID
  mkdir -p $host
  cp ca.pem $host/
  create_certificate $host/host -subj /CN=$host -CA ca.pem -CAkey ca.key \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$ADDRESS"
  for name in etcd.env patroni.yml patroni.service parley.env database.sql; do
    envsubst <"$templates/$name" >$host/$name
  done
done
envsubst <"$templates/haproxy.cfg" >haproxy.cfg
echo "Wrote haproxy.cfg, host1, host2 and host3 to $2. Keep this folder private: it contains passwords and keys."
