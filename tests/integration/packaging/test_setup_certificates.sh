#!/usr/bin/env bash
# Tests that certificates get both key identifiers, and that an extended CA keeps its identity, with the system's OpenSSL and OpenSSL 4.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
newest=$("$root/tests/support/environment" conda openssl=4) || fail 'cannot install OpenSSL 4'
cd "$scratch" || exit 1
mkdir system newest
for bin in system newest; do
  cp "$root/deploy/setup" $bin/kathikon-setup
  ln -s "$root/deploy/tls/make-certs" $bin/kathikon-make-certs
  ln -s "$kathikon" "$kathikond" $bin
done
ln -s "$newest/bin/openssl" newest
newest/openssl version | matches '^OpenSSL 4' || fail "conda-forge has installed $(newest/openssl version)"

with() { PATH=$scratch/$bin:$PATH quietly "$@"; }
identifier() { openssl x509 -in "$2" -noout -ext "${1}KeyIdentifier" 2>/dev/null | sed 1d | xargs; } # subject|authority FILE
identity() { openssl x509 -in "$1" -noout -pubkey -subject -serial -ext basicConstraints,keyUsage; }
extract() { tar -xOf prod/node-1.tar node.pem >"$1"; }

# verifies CA CERTIFICATE: the node accepts the certificate, and so does OpenSSL, in the strict mode of Python 3.13 if $strict is set.
verifies() {
  quietly openssl verify ${strict:+-x509_strict} -CAfile "$1" "$2"
  quietly "$kathikond" --data unused --listen_peer 127.0.0.1:1 --tls_ca "$1" --tls_cert "$2" --tls_key "$2" --check-config
}

for bin in system newest; do
  rm -rf prod
  strict=yes
  with kathikon-setup create prod queue1
  with kathikon-make-certs prod client mailer
  extract node.pem
  verifies prod/ca.crt node.pem
  for file in prod/ca.crt node.pem prod/mailer.crt; do
    [[ -n $(identifier subject $file) && $(identifier authority $file) == "$(identifier subject prod/ca.crt)" ]] ||
      fail "$bin OpenSSL: $file lacks a key identifier"
  done
  passed "$bin OpenSSL gives the CA, nodes and clients both key identifiers"

  # An operator's CA can have an identifier that is not the usual hash, or none.
  for kind in hash 01:02:03 none; do
    [ $kind != none ] || strict=
    quietly openssl req -x509 -key prod/ca.key -out prod/ca.crt -days 20 -utf8 -subj '/O=Bücher, Inc./CN=Own CA' \
      -addext keyUsage=critical,keyCertSign -addext "subjectKeyIdentifier=$kind" -addext authorityKeyIdentifier=none
    cp prod/ca.crt old.crt
    DAYS=10 with kathikon-setup renew prod
    cmp old.crt prod/ca.crt || fail 'a CA that outlasts the certificates was changed'
    extract old.pem
    [ -n "$(identifier authority old.pem)" ] || fail "$bin OpenSSL, identifier $kind: the certificate does not name its CA"
    with kathikon-setup renew prod
    extract new.pem
    quietly openssl x509 -in prod/ca.crt -noout -checkend $((3000 * 86400))
    [[ $(identity old.crt) == "$(identity prod/ca.crt)" && ($kind == none || $(identifier subject old.crt) == "$(identifier subject prod/ca.crt)") ]] ||
      fail "$bin OpenSSL, identifier $kind: the extension has changed the CA's identity"
    verifies prod/ca.crt old.pem
    verifies old.crt new.pem
    verifies prod/ca.crt new.pem
  done
  passed "$bin OpenSSL extends a CA, and old and new certificates work with both versions of the CA"
done
