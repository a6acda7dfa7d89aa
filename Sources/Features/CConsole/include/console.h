#ifndef DAYBOOK_CONSOLE_H
#define DAYBOOK_CONSOLE_H

#include <stddef.h>

/// A file of the web console, as it stands in the program.
struct daybook_console_file {
    const char *name;
    const unsigned char *bytes;
    size_t count;
};

/// The file at this place, from 0; NULL behind the last one.
const struct daybook_console_file *daybook_console_file_at(int place);

#endif
