#include "ccommit.h"

// The default for builds without a stamp. `tools/build` links an object from `tools/stamp` whose
// definition overrides this one, so a new commit needs a link and no compilation.
__attribute__((weak)) const char *daybook_commit(void) { return ""; }
