"""Stories of repairs, restores and recoveries (README.md)."""

import random

import pytest
from support.amounts import sample_begin, scaled
from support.cluster import Cluster
from support.ports import allocate
from support.restore_stories import PathReceiver, Story

FLAGS = ("--uncompressed-segments", "all", "--sink-allow", "127.0.0.1")


@pytest.mark.parametrize("seed", range(sample_begin(48), sample_begin(48) + scaled(48)))
def test_nothing_returns_or_goes_missing_unannounced(tmp_path, seed):
    with (
        PathReceiver(allocate(1)) as receiver,
        Cluster(tmp_path, serve=True, flags=FLAGS, token_flags=("--application", "planox2")) as server,
    ):
        Story(server, receiver, random.Random(seed)).tell()
