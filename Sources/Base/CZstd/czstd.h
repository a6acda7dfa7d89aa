#ifndef DAYBOOK_CZSTD_H
#define DAYBOOK_CZSTD_H

#include <zstd.h>

#endif
