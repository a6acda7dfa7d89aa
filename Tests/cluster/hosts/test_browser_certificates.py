"""The check of clients judges a company's certificate as a browser does, in a network of its own."""

import pytest
from support.harness import BINARY, require, until
from support.machine import finished, own_network, require_namespaces
from support.outbound import Certificate
from support.program import Daybook, daybook

SHARED, PUBLIC = "audit.example.test", "192.0.2.1"
EC = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
NAMED = ("-addext", f"subjectAltName=DNS:{SHARED}")
NO_NAME = ("name-missing", "as a subject alternative name")
# Options of `openssl req`, the host's state, and what `doctor` says about its certificate.
CASES = {
    "good": ((*EC, *NAMED, "-days", "825"), "usable", None),
    "rsa-wildcard": (("-newkey", "rsa:2048", "-addext", "subjectAltName=DNS:*.example.test"), "usable", None),
    "long": ((*EC, *NAMED, "-days", "826"), "usable", "Apple's devices refuse"),
    "common-name": (EC, *NO_NAME),
    "common-name-beside-address": ((*EC, "-addext", f"subjectAltName=IP:{PUBLIC}"), *NO_NAME),
    "partial-wildcard": ((*EC, "-addext", "subjectAltName=DNS:aud*.example.test"), *NO_NAME),
    "for-clients": ((*EC, *NAMED, "-addext", "extendedKeyUsage=clientAuth"), "unsuitable", "serverAuth"),
    "ed25519": (("-newkey", "ed25519", *NAMED), "unsuitable", "needs an ECDSA key"),
}


@pytest.mark.parametrize(("options", "state", "words"), CASES.values(), ids=CASES)
def test_a_certificate_that_browsers_refuse_is_reported_and_still_served(scratch, options, state, words):
    require_namespaces("--net", "--mount")
    company, pem, key = Certificate.make(scratch, "Company"), scratch / "web.pem", scratch / "web.key"
    request = [
        require("openssl"),
        "req",
        "-x509",
        "-noenc",
        "-subj",
        f"/CN={SHARED}",
        "-days",
        "365",
        *options,
    ]
    issuer = ["-CA", company.pem, "-CAkey", company.key, "-addext", "basicConstraints=CA:FALSE"]
    finished([*request, *issuer, "-keyout", key, "-out", pem])
    (scratch / "hosts").write_text(f"127.0.0.1 localhost\n{PUBLIC} {SHARED} db1.example.test\n")
    wrapper = ("--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', scratch / "hosts", BINARY)
    serve = (
        "serve",
        "--data",
        scratch / "data",
        "--listen",
        "*:7400",
        "--tls-certificate",
        pem,
        "--tls-key",
        key,
    )
    names = ("--host-name", "db1.example.test", "--shared-name", SHARED)
    client = ("--to", "http://127.0.0.1:7400", "--token-file", scratch / "data/admin-token")

    def checked_state():
        hosts = daybook("status", "--json", *client, code=None).json.get("clients", {}).get("hosts", [])
        return next((host["state"] for host in hosts if host["state"] != "unchecked"), None)

    with own_network():
        finished(["ip", "link", "set", "lo", "up"])
        finished(["ip", "address", "add", PUBLIC, "dev", "lo"])
        with Daybook(*wrapper, *serve, *names, binary="unshare") as server:
            until(lambda: "daybook serves" in server.said() or server.has_exited(), 60, "the server starts")
            assert not server.has_exited(), server.said()
            assert until(checked_state, 60, "the check of clients") == state
            report = daybook("doctor", "--json", *client, code=None).json
    problems = [row["problem"] for row in report["findings"] if row["finding"] == "host-unusable"]
    warnings = [text for text in report["warnings"] if "certificate" in text]
    assert len(problems) == (state != "usable")
    assert [words in text for text in problems + warnings] == ([True] if words else [])
