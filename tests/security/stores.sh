#!/bin/bash
# Creates keystores, certificates and bearer tokens in the current directory, with the commands that Kafka's
# operators use. Every password ends in "-secret", so that the tests can search the broker's output for it.
set -euo pipefail

store() { keytool -J-XX:TieredStopAtLevel=1 -noprompt -storepass store-secret "$@"; }
request() { openssl req -newkey rsa:2048 -nodes -keyout "$1.key" -out "$1.csr" -subj "$2"; }
sign() { openssl x509 -req -CA ca.crt -CAkey ca.key -in "$1.csr" -out "$1.crt" "${@:2}"; }
export_store() { openssl pkcs12 -export -in "$1.crt" -inkey "$1.key" -out "$1.p12" -passout pass:store-secret; }

openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj '/CN=Test CA' -days 2
# keytool writes PKCS12 by default, whatever the file's name.
store -keystore truststore.jks -importcert -alias ca -file ca.crt

# The broker's JKS keystore, with the serial number 1.
echo 'subjectAltName=DNS:localhost,IP:127.0.0.1' > names.ext
store -keystore broker.jks -storetype JKS -genkeypair -alias broker -keyalg RSA -keypass store-secret \
  -dname 'CN=broker,OU=Kafka,O=Example'
store -keystore broker.jks -certreq -alias broker -file broker.csr
sign broker -set_serial 1 -days 2 -extfile names.ext
cat broker.crt ca.crt > chain.crt
store -keystore broker.jks -importcert -alias broker -file chain.crt

# Its successor, with the serial number 2.
request rotated /O=Example/OU=Kafka/CN=broker
sign rotated -set_serial 2 -days 2 -extfile names.ext
export_store rotated

# A client certificate without extensions. Before OpenSSL 3.2, that makes it X.509 version 1.
request alice /O=Example/OU=Users/CN=Alice
sign alice -set_serial 3 -days 2
export_store alice

# A certificate that expires at once.
request expired /O=Example/OU=Users/CN=Alice
sign expired -set_serial 4 -days 0 -extfile names.ext
export_store expired

# An identity provider's key, and tokens for alice.
encode() { basenc --base64url --wrap=0 | tr -d =; }
openssl genrsa -out provider.key 2048
modulus=$(openssl rsa -in provider.key -noout -modulus | cut -d= -f2 | basenc --base16 --decode | encode)
printf '{"keys":[{"kty":"RSA","kid":"1","use":"sig","n":"%s","e":"AQAB"}]}' "$modulus" > jwks.json
token() { # audience, seconds until it expires
  local now signed
  now=$(date +%s)
  signed=$(printf '{"alg":"RS256","kid":"1"}' | encode).$(
    printf '{"iss":"https://issuer.example","aud":"%s","sub":"alice","iat":%d,"exp":%d}' \
      "$1" $((now - 7200)) $((now + $2)) | encode
  )
  printf '%s.%s' "$signed" "$(printf %s "$signed" | openssl dgst -sha256 -sign provider.key | encode)"
}
token kafka 86400 > alice.jwt
token billing 86400 > other-audience.jwt
token kafka -3600 > expired.jwt

for user in admin alice; do
  cat > $user.properties <<END
security.protocol=SASL_SSL
ssl.truststore.location=$PWD/truststore.jks
ssl.truststore.password=store-secret
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="$user" password="$user-secret";
END
done
