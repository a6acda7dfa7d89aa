"""The flags that `append` suggests for a log."""

import shlex


def suggested(append, text):
    return shlex.split(append(text, "--dry-run", code=1).stderr.partition("add these flags: ")[2])
