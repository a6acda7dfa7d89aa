#!/usr/bin/env python3
"""Forged exports, receipts, proofs and rows: each verifier fails, or calls nothing proven that is false and
lists the changed part as not proven.

The seed chooses the edits; salts and times are new in each run, so --keep saves what a verifier got wrong.
"""

import argparse
import os
import random
import sys
from collections import Counter
from pathlib import Path

from support import known_forgeries
from support.forged_export import Export, pack, unpack
from support.forgery_edits import Forger
from support.forgery_oracle import Oracle
from support.forgery_trial import Trial
from support.harness import ROOT, Suite
from support.honest_files import HonestLog
from support.sandbox import Sandbox
from support.wire import equal, holds


def check_honest(suite, trial, log):
    truth = log.truth
    with suite.check("the truth agrees with the receipts of the posts, and has every kind of event"):
        for receipt in log.receipts:
            known = truth.events[receipt["sequence"]]
            holds(isinstance(known, str) or known["leaf_hash"] == f'"{receipt["leaf_hash"]}"', receipt)
        labels = Counter(known for known in truth.events if isinstance(known, str))
        equal(labels, {"compacted": 2, "erased": 3}, "removed events")
    for sample in truth.samples:
        with suite.check(f"an honest export verifies: {sample.name}"):
            equal(dict(Export.read(sample.archive).files()), unpack(sample.archive), "the forger's copy")
            for archive in (sample.archive, pack(Export.read(sample.archive).files())):
                equal(trial.export(archive, sample), [], "mistakes")
                for flags in ((), sample.period):
                    equal({verdict.code for verdict in trial.verdicts(*flags)}, {0}, f"exit codes of {flags}")
            is_proven = sample.name.startswith(("complete", "empty", "receipt"))
            codes = {verdict.code for verdict in trial.verdicts("--strict", *sample.period)}
            equal(codes, {0 if is_proven else 1}, "the exit codes of --strict")
    with suite.check("honest proofs and rows verify"):
        accepted = trial.accepted
        mistakes = [mistake for proof in truth.proofs for mistake in trial.proof(proof, proof)]
        mistakes += [mistake for row, salt in truth.rows for mistake in trial.row(row, row, salt)]
        equal(mistakes, [], "mistakes")
        equal(trial.accepted - accepted, len(truth.proofs) + len(truth.rows), "files that verify")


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


def check_mutants(suite, trial, truth, arguments):
    with suite.check(f"{arguments.mutants} mutants of seed {arguments.seed}"):
        failures, trial.accepted = [], 0
        for number in range(arguments.mutants):
            what, mistakes = mutant(trial, truth, random.Random(f"{arguments.seed} {number}"))
            if mistakes:
                failures.append(f"mutant {number}, {what}: {'; '.join(mistakes)}")
                if arguments.keep:
                    arguments.keep.mkdir(parents=True, exist_ok=True)
                    (arguments.keep / "log.vkey").write_text(truth.key)
                    (arguments.keep / f"mutant-{number}").write_bytes(trial.path.read_bytes())
        suite.note(f"{trial.accepted} of them have nothing false in them, by the verifiers' verdict")
        holds(not failures, "\n".join([f"{len(failures)} mutants got a wrong verdict", *failures[:40]]))
        holds(trial.accepted >= arguments.mutants // 20, "too few mutants get as far as a verdict")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mutants", type=int, default=600)
    parser.add_argument("--seed", type=int, default=int(os.environ.get("DAYBOOK_TEST_SEED", "1")))
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY")
    parser.add_argument("--verifiers", type=Path, metavar="DIRECTORY", default=Path(ROOT, "tools"))
    arguments = parser.parse_args()
    suite = Suite(arguments.seed)
    with Sandbox() as box:
        with box.serving(box.root / "data"):
            log = HonestLog(box)
            log.fill()
            log.add_default_exports()
            with suite.check("complete exports are made"):
                log.add_complete_exports()
            log.add_truth()
        trial = Trial(box, log.truth, Oracle(log.truth), arguments.verifiers)
        check_honest(suite, trial, log)
        known_forgeries.check(suite, trial, log.truth)
        check_mutants(suite, trial, log.truth, arguments)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
