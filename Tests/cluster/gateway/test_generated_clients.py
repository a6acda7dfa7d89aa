"""Clients that are generated from /openapi.json post, search, read, export, and understand refusals."""

import csv
import json
import os
import subprocess
from pathlib import Path

import pytest
from support.harness import ROOT, require

pytestmark = pytest.mark.cluster(nodes=1)

TOOLS = Path(ROOT, ".build", "generators", "bin")
# Each takes the same steps with its client, and prints what it got as one JSON object.
PROGRAMS = Path(ROOT, "Tests", "cluster", "support", "generated_clients")
ONLY_CODE = "apis,models,supportingFiles,apiDocs=false,modelDocs=false,apiTests=false,modelTests=false"


def run(folder, *command, **environment):
    done = subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, "no_proxy": "*", **environment},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def openapi_generator(folder, language, *flags):
    require("java")
    run(
        folder,
        *(TOOLS / "openapi-generator-cli", "generate", "-i", "openapi.json", "-g", language),
        *("--global-property", ONLY_CODE, *flags),
        # The run is too short for Java's optimizing compiler to pay off.
        JAVA_OPTS="-XX:TieredStopAtLevel=1",
    )


def openapi_generator_go(folder, *arguments):
    go = require("go")
    openapi_generator(folder, "go", "-o", "src/daybook", "--package-name", "daybook")
    # Without modules, so the client has only the standard library.
    settings = {"GOPATH": str(folder), "GO111MODULE": "off", "GOFLAGS": "", "CGO_ENABLED": "0"}
    settings |= {"GOCACHE": str(Path(ROOT, ".build", "go-cache")), "TMPDIR": str(folder)}
    # Without optimization it compiles faster.
    flags = "-gcflags=daybook=-N -l"
    return run(folder, go, "run", flags, PROGRAMS / "with_generator.go", *arguments, **settings)


def openapi_generator_python(folder, *arguments):
    openapi_generator(folder, "python")
    return run(folder, TOOLS / "python", PROGRAMS / "with_generator.py", *arguments, PYTHONPATH=str(folder))


def openapi_python_client(folder, *arguments):
    # Its hooks only format the code.
    settings = {"content_type_overrides": {"application/x-ndjson": "text/plain"}, "post_hooks": []}
    (folder / "settings.json").write_text(json.dumps(settings))
    run(
        folder,
        *(TOOLS / "openapi-python-client", "generate", "--path", "openapi.json"),
        *("--config", "settings.json", "--meta", "none", "--output-path", "daybook_client"),
    )
    program = PROGRAMS / "with_python_client.py"
    return run(folder, TOOLS / "python", program, *arguments, PYTHONPATH=str(folder))


def event(unique_id):
    names = {"script_name": "Import", "host_name": "fms-01", "file_name": "Bücher"}
    return {"unique_id": unique_id, **names, "start_time": "2026-11-24T10:00:00Z"}


def lines(text):
    return [json.loads(line) for line in text.splitlines() if line]


@pytest.fixture
def token(cluster, scratch):
    """A token for the client. It also saves the description as openapi.json."""
    if not TOOLS.exists():
        pytest.skip("the generators are not installed: tools/setup --checks")
    (scratch / "openapi.json").write_bytes(cluster.ask("GET", "/openapi.json").body)
    permissions = ("--permission", "audit_events_fmp/*", "--permission", "events/*")
    cluster.run("token", "create", "--application", "planox2", *permissions, "--out", scratch / "token")
    return (scratch / "token").read_text().strip()


@pytest.mark.parametrize("client", [openapi_generator_go, openapi_generator_python, openapi_python_client])
@pytest.mark.one_in(3)
def test_a_generated_client_works(cluster, scratch, token, client):
    bulk = [event("many"), event("many")]

    got = json.loads(client(scratch, cluster.url, token, json.dumps(event("one")), json.dumps(bulk)))

    assert got["revision"] == 1
    assert got["first_search"] == ["one"]
    assert [(line["code"], line["data"]["duplicate"]) for line in lines(got["bulk"])] == [(200, False), (200, True)]
    assert got["search"] == ["many"]
    exported = csv.DictReader(got["csv"].removeprefix("\ufeff").splitlines())
    for rows in (lines(got["replay"]), lines(got["ndjson"]), exported):
        # An export ends with its totals.
        found = [(row["unique_id"], row["file_name"]) for row in rows if row.get("unique_id")]
        assert found == [("one", "Bücher"), ("many", "Bücher")]
    assert got["refusal"] == [400, 400, "invalid-param"]
    status, code, kind = got["problem"]
    assert (status, code) == (403, 403) and kind.endswith("permission-denied")
    # The client has read a response with a member and a word that this release lacks.
    assert got["later"] == "added"


@pytest.mark.long_only
def test_the_generated_swift_client_compiles_and_works(cluster, scratch, token):
    # The generator's own code has a variable `container`, and so has the cluster's status.
    openapi_generator(scratch, "swift6", "-o", "client", "--name-mappings", "container=isContainer")
    sources = [*(scratch / "client" / "Sources").rglob("*.swift"), PROGRAMS / "with_generator.swift"]
    flags = ("-swift-version", "6", "-whole-module-optimization", "-Onone", "-parse-as-library")
    run(scratch, require("swiftc"), *flags, "-o", "program", *sources)
    assert cluster.post("erased").status == 200
    cluster.call("POST", "/v1/erasures", {"unique_id": "erased", "reason": "a test"})
    log = cluster.ask("GET", "/health/live").header("daybook-log")

    got = json.loads(run(scratch, scratch / "program", cluster.url, token, log, json.dumps(event("one"))))

    assert got == {"receipt": ["one"], "search": ["one"], "page": ["erased", "one"], "other_log": ["409"]}
