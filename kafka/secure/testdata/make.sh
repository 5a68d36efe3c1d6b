#!/bin/sh
# Writes the stores of this directory with keytool. They are valid for a hundred years.
set -eu
rm -f ./*.p12 ./*.jks ./*.jceks ./*.pem
k() { keytool -J-Duser.language=en -storepass changeit "$@" 2>/dev/null; }
gen() { k -genkeypair -keyalg EC -validity 36500 "$@"; }
gen -alias ca -keystore ca.p12 -storetype PKCS12 -dname "CN=keytool CA" -ext bc:c
k -exportcert -rfc -alias ca -keystore ca.p12 > ca.pem
sign() { # store alias
  k -certreq -alias "$2" -keystore "$1" | k -gencert -rfc -alias ca -keystore ca.p12 -validity 36500 -ext san=dns:localhost > signed.pem
  cat signed.pem ca.pem > chain.pem
  k -importcert -noprompt -alias "$2" -file chain.pem -keystore "$1"
}
# The default of keytool, with the CA as a trusted certificate, too. "first" is written before the key.
gen -alias broker -keystore both.p12 -dname "CN=broker"
k -importcert -noprompt -alias first -file ca.pem -keystore both.p12
sign both.p12 broker
# A key store as Java 8 writes it.
gen -J-Dkeystore.pkcs12.legacy -alias broker -keystore legacy.p12 -storetype PKCS12 -dname "CN=broker"
# Two keys.
cp both.p12 two.p12
gen -alias old -keystore two.p12 -dname "CN=old"
# JKS, with a password of its own for the key.
gen -alias broker -keystore keypass.jks -storetype JKS -keypass other-secret -dname "CN=broker"
# Trust stores.
k -importcert -noprompt -alias ca -file ca.pem -keystore trust.p12 -storetype PKCS12
k -importcert -noprompt -alias ca -file ca.pem -keystore trust.jks -storetype JKS
# A format that only Java reads.
k -importcert -noprompt -alias ca -file ca.pem -keystore trust.jceks -storetype JCEKS
# An empty store.
cp trust.p12 empty.p12
k -delete -alias ca -keystore empty.p12
rm -f signed.pem chain.pem ca.p12
