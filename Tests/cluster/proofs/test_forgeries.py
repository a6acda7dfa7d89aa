"""Forged exports, receipts, proofs and rows: each verifier fails, or calls nothing proven that is false and
lists the changed part as not proven.

The seed chooses the edits. Salts and times are new in each run, so mutants with a wrong verdict are saved.
"""

import base64
import functools
import json
import random
import struct
from collections import Counter
from unittest import mock

import pytest
import verify_proof
from support.amounts import ROUND
from support.forged_export import Export, left_out, members_of, pack, run_proof, unpack
from support.forgery_edits import Forger
from support.forgery_oracle import Oracle
from support.forgery_trial import Trial
from support.harness import SEED
from support.honest_files import HonestLog, microseconds, time_text
from support.known_forgeries import FALSE_EXPORTS, Signer, false_exports
from support.made_up_log import MadeUpLog
from support.sandbox import Sandbox

COMPLETE_SAMPLES = ("complete period", "complete sequences", "complete log")
SAMPLES = (
    *("receipt", "whole log", "period", "filtered", "administration", "sequences", "empty period"),
    *COMPLETE_SAMPLES,
)
SCRIPTS = ("verify_export", "verify_proof")


@pytest.fixture(scope="module")
def log():
    with Sandbox() as box:
        with box.serving(box.root / "data"):
            log = HonestLog(box)
            log.fill()
            log.add_default_exports()
            log.add_complete_exports()
            log.add_truth()
        yield log


@pytest.fixture
def truth(log):
    return log.truth


@pytest.fixture(scope="module")
def trial(log):
    # Most mutants have one of a few signatures, and checking it is half of the work.
    with mock.patch.object(verify_proof, "is_signature", functools.cache(verify_proof.is_signature)):
        yield Trial(log.box, log.truth, Oracle(log.truth))


def expect(trial, code, text, *flags, script="verify_export"):
    """Both verifiers end with `code` for the last file, and print `text`."""
    for verdict in trial.verdicts(*flags, script=script):
        assert verdict.code == code, verdict
        assert text in verdict.output, verdict.verifier


def sequence_of(line):
    return int(members_of(line)["sequence"])


def first_sequence(sample):
    return sequence_of(Export.read(sample.archive).lines[0])


# Honest files


def test_complete_exports_are_made(truth):
    assert tuple(sample.name for sample in truth.samples) == SAMPLES
    for name in COMPLETE_SAMPLES:
        assert Export.read(truth.sample(name).archive).manifest["complete"] == "true", name


def test_the_truth_agrees_with_the_receipts_and_has_every_kind_of_event(log, truth):
    for receipt in log.receipts:
        known = truth.events[receipt["sequence"]]
        assert isinstance(known, str) or known["leaf_hash"] == f'"{receipt["leaf_hash"]}"', receipt
    labels = Counter(known for known in truth.events if isinstance(known, str))
    assert labels == {"compacted": 2, "erased": 3}


@pytest.mark.parametrize("name", SAMPLES, ids=lambda name: name.replace(" ", "-"))
def test_an_honest_export_verifies(trial, truth, name):
    sample = truth.sample(name)
    assert dict(Export.read(sample.archive).files()) == unpack(sample.archive), "the forger's copy differs"
    for archive in (sample.archive, pack(Export.read(sample.archive).files())):
        assert trial.export(archive, sample) == []
        for flags in ((), sample.period):
            expect(trial, 0, "", *flags)
    is_proven = name.startswith(("complete", "empty", "receipt"))
    expect(trial, 0 if is_proven else 1, "", "--strict", *sample.period)


def test_honest_proofs_and_rows_verify(trial, truth):
    accepted = trial.accepted
    mistakes = [mistake for proof in truth.proofs for mistake in trial.proof(proof, proof)]
    mistakes += [mistake for row, salt in truth.rows for mistake in trial.row(row, row, salt)]
    assert mistakes == []
    assert trial.accepted - accepted == len(truth.proofs) + len(truth.rows)


# Forgeries that a released verifier accepted, and the flags by which a checker demands more


@pytest.fixture(scope="module")
def forgeries(log):
    archives = dict(false_exports(log.truth))
    assert tuple(archives) == FALSE_EXPORTS
    return archives


@pytest.mark.parametrize("name", FALSE_EXPORTS)
def test_a_known_forgery_is_refused(trial, truth, forgeries, name):
    assert trial.export(forgeries[name], truth.sample("period")) == []
    expect(trial, 1, "proves nothing")


def test_a_part_with_its_own_counts_has_no_proven_end(trial, truth):
    sample = truth.sample("period")
    part = Export.read(sample.archive)
    first = sequence_of(part.lines[1])
    part.lines, part.proof = part.lines[1:3], run_proof(truth.entries, range(first, first + 2), part.note)
    assert trial.export(pack(part.files()), sample) == []
    expect(trial, 0, "the beginning is not proven; the end is not proven\n")


@pytest.mark.parametrize("label", ["erased", "compacted", "administration", "other"])
def test_a_live_event_that_is_left_out_with_a_label_is_not_proven(trial, truth, label):
    export = Export.read(truth.sample("sequences").archive)
    sequence = sequence_of(export.lines[1])
    export.lines[1] = left_out(label, sequence, truth.entries[sequence])
    assert trial.export(pack(export.files()), truth.sample("sequences")) == []
    expect(trial, 0, f"\nnot proven: left out ({label}): 1\n")


def test_an_export_that_was_packed_again_by_name_is_refused_with_advice(trial, truth):
    trial.path.write_bytes(pack(sorted(Export.read(truth.sample("period").archive).files())))
    expect(trial, 1, "packed again")


def test_the_period_of_the_checker_must_be_covered_to_the_microsecond(trial, truth):
    sample = truth.sample("period")
    trial.path.write_bytes(sample.archive)
    before, after = truth.recorded_at(first_sequence(sample)), microseconds(sample.period[3])
    since, until = "--recorded-since", "--recorded-until"
    expect(trial, 0, "covers: ", since, time_text(before + 1), until, time_text(after))
    expect(trial, 1, "does not cover", since, time_text(before))
    expect(trial, 1, "does not cover", until, time_text(after + 1))
    expect(trial, 1, "does not cover", since, "2020-01-01")
    expect(trial, 2, "", since, "11/01/2026")


def test_an_export_of_sequences_says_which_it_covers(trial, truth):
    trial.path.write_bytes(truth.sample("sequences").archive)
    first = first_sequence(truth.sample("sequences"))
    expect(trial, 0, f"\ncovers: sequences {first} to {first + 2}, and so what was recorded after ")


def test_the_python_verifiers_end_with_1_for_a_malformed_key_as_released(trial, truth):
    for script, contents in zip(SCRIPTS, (truth.sample("period").archive, truth.proofs[0]), strict=True):
        trial.path.write_bytes(contents)
        verdict = trial.python(script, str(trial.path), "no key")
        assert verdict.code == 1, verdict
        assert "is not the public key of a log" in verdict.output


def test_the_record_of_an_erasure_that_names_no_event_says_so(trial):
    made_up = MadeUpLog()
    made_up.add_administration("audit_events_fmp/erase", {"reason": "no match", "sequences": []})
    path = str(made_up.write(trial.path))
    own = trial.box.run("verify", path, "--key", made_up.key).expect(0, "\nerased: no named event at ")
    assert trial.python("verify_export", path, made_up.key).output == own.output


def early_export(truth, count, request):
    """`count` lines, of which the first three are called outside.

    Released gateways export a period that has not begun, with the events that come meanwhile.
    """
    export = Export.read(truth.sample("period").archive)
    first = sequence_of(export.lines[0])
    export.lines[:3] = [left_out("outside", n, truth.entries[n]) for n in range(first, first + 3)]
    export.lines = export.lines[:count]
    export.proof = run_proof(truth.entries, range(first, first + count), export.note)
    export.manifest["request"] = json.dumps(request, separators=(",", ":"))
    return pack(export.files())


def test_an_export_that_ends_before_its_period_begins_verifies_and_covers_nothing(trial, truth):
    sample = truth.sample("period")
    since = time_text(truth.recorded_at(first_sequence(sample) + 2) + 1)
    for count in (1, 2, 3):
        for end in ({}, {"recorded_until": "2999-01-01T00:00:00Z"}):
            assert trial.export(early_export(truth, count, {"recorded_since": since} | end), sample) == []
            expect(trial, 0, "0 events, and it covers no sequence; the end is not proven\n")
    expect(trial, 0, "\ncovers: nothing\n")
    expect(trial, 1, "it covers nothing", "--recorded-since", since)


def test_an_export_covers_nothing_of_its_leading_outside_lines(trial, truth):
    sample = truth.sample("period")
    first = first_sequence(sample)
    last_outside = truth.recorded_at(first + 2)
    assert trial.export(early_export(truth, 5, {"recorded_since": time_text(last_outside + 1)}), sample) == []
    expect(trial, 0, f" from sequence {first + 3} to {first + 4};")
    expect(trial, 0, f"covers: what was recorded after {time_text(last_outside)} and")
    expect(trial, 1, "does not cover", "--recorded-since", time_text(last_outside))
    for count in (3, 5):
        trial.path.write_bytes(early_export(truth, count, {}))
        expect(trial, 1, "the period in manifest.json")


def test_a_manifest_with_a_repeated_parameter_is_refused(trial, truth):
    export = Export.read(truth.sample("period").archive)
    request = export.manifest["request"]
    for pairs in (request[1:-1], '"q":"a","\\u0071":"a"'):
        export.manifest["request"] = f"{request[:-1]},{pairs}}}"
        trial.path.write_bytes(pack(export.files()))
        expect(trial, 1, "manifest.json is damaged")


def test_the_two_query_times_of_earlier_releases_are_accepted(trial, truth):
    export = Export.read(truth.sample("period").archive)
    times = '"query_time":"","query_time":"2026-11-02T06:00:00.000000Z"'
    export.manifest["request"] = f"{export.manifest['request'][:-1]},{times}}}"
    trial.path.write_bytes(pack(export.files()))
    expect(trial, 0, "events proven")


def honest_proof(truth, script):
    return Export.read(truth.sample("period").archive).proof if script == "verify_export" else truth.proofs[0]


def write_proof(trial, script, proof):
    """Writes the file that the script takes: an export with this proof, or the proof itself."""
    export = Export.read(trial.truth.sample("period").archive)
    export.proof = proof
    trial.path.write_bytes(pack(export.files()) if script == "verify_export" else proof)


@pytest.mark.parametrize("script", SCRIPTS)
def test_the_witness_flag_demands_a_good_cosignature_of_each_witness(trial, truth, scratch, script):
    witness, absent = (Signer(scratch, f"witness.example/w{n}", 4, bytes([n]) * 32) for n in (1, 2))
    honest = honest_proof(truth, script)
    _, text, _ = honest.split(b"\n\n")
    message = b"cosignature/v1\ntime 1800000000\n" + text + b"\n"
    write_proof(trial, script, honest + witness.line(message, struct.pack(">Q", 1_800_000_000)))
    flags = ("--witness", witness.key)
    expect(trial, 0, f"\nwitness: {witness.name}\n", *flags, script=script)
    expect(trial, 0, "\nnot proven: 1 signature of other keys\n", script=script)
    expect(trial, 1, f"{absent.name} has not signed", *flags, "--witness", absent.key, script=script)
    expect(trial, 2, "", "--witness", truth.key, script=script)
    write_proof(trial, script, honest + witness.line(message, struct.pack(">Q", 1_700_000_000)))
    expect(trial, 1, f"{witness.name} is wrong", *flags, script=script)


@pytest.mark.parametrize("script", SCRIPTS)
def test_a_checkpoint_of_another_origin_is_refused_though_the_key_signed_it(trial, truth, scratch, script):
    _, _, name, _, secret = (trial.box.root / "data" / "genesis.tlog-key").read_text().strip().split("+", 4)
    signer = Signer(scratch, name, 1, base64.b64decode(secret)[1:])
    head, text, _ = honest_proof(truth, script).split(b"\n\n")
    other = text.replace(name.encode(), b"audit.example/other") + b"\n"
    write_proof(trial, script, head + b"\n\n" + other + b"\n" + signer.line(other))
    expect(trial, 1, "another log", script=script)


# Drawn edits


def mutant(trial, truth, source):
    """Makes one and tries it. Returns what it is, and the verifiers' mistakes."""
    forger = Forger(truth, source)
    match source.randrange(12):
        case 0:
            proof = source.choice(truth.proofs)
            return "proof", trial.proof(forger.signed_text(proof), proof)
        case 1:
            row, salt = source.choice(truth.rows)
            return "row", trial.row(source.choice((forger.members, forger.text))(row), row, salt)
    # Only complete exports can pass --strict, so they get a larger share. Whole logs are slow.
    shares = {"complete period": 8, "period": 5, "complete sequences": 4, "complete log": 1, "whole log": 1}
    weights = [shares.get(sample.name, 2) for sample in truth.samples]
    (sample,) = source.choices(truth.samples, weights)
    archive, edits = forger.export(sample.archive)
    return f"{sample.name}: {edits}", trial.export(archive, sample)


def test_no_mutant_gets_a_wrong_verdict(trial, truth, amounts, scratch):
    seed = ROUND + SEED - 1
    failures, trial.accepted = [], 0
    (scratch / "log.vkey").write_text(truth.key)
    for number in range(amounts.forgeries):
        what, mistakes = mutant(trial, truth, random.Random(f"{seed} {number}"))
        if mistakes:
            failures.append(f"mutant {number}, {what}: {'; '.join(mistakes)}")
            (scratch / f"mutant-{number}").write_bytes(trial.path.read_bytes())
    print(f"{trial.accepted} of {amounts.forgeries} mutants have nothing false, by the verifiers' verdict")
    summary = f"{len(failures)} mutants got a wrong verdict; they are in {scratch}"
    assert not failures, "\n".join([summary, *failures[:40]])
    assert trial.accepted >= amounts.forgeries // 20, "too few mutants get as far as a verdict"
