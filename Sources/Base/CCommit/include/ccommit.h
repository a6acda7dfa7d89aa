#ifndef DAYBOOK_CCOMMIT_H
#define DAYBOOK_CCOMMIT_H

/// The full hash of the commit that the program was built from, followed by ".dirty" if the work
/// tree had uncommitted changes. Empty if the commit is unknown.
const char *_Nonnull daybook_commit(void);

#endif
