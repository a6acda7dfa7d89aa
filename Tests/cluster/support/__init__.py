"""What the test scripts in the parent directory share. Nothing here is a test."""
