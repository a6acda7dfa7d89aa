"""The pages of docs/reference that tools/reference generates, one module for each."""
