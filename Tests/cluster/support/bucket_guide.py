"""The backup guide's steps for a bucket, with a test's server in the place of the provider."""

from support.buckets import Store
from support.guides import guide, replaced
from support.minio import KEY, SECRET

BUCKET = "daybook-backups"
LOAD = "set -a; . ./bucket.env; set +a\n"


def write_settings(store: Store) -> str:
    """The commands that write bucket.env."""
    own = {"https://s3.example.com": store.endpoint, "your-access-key": KEY, "your-secret-key": SECRET}
    return replaced(guide("cat > bucket.env", "backup"), own)


def create_locked_bucket() -> str:
    """The commands that create the bucket, with its lock and its rule for old versions."""
    return LOAD + guide("COMPLIANCE", "docs/reference/backups.md") + guide("NoncurrentDays", "backup")
