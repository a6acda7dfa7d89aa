#include "console.h"

// The web console goes into the program as it is: no build step, no file beside the binary.
#pragma clang diagnostic ignored "-Wc23-extensions"

#define FILE_OF(identifier, file)                                                                                      \
    { file, identifier, sizeof identifier }

static const unsigned char api_js[] = {
#embed "files/api.js"
};
static const unsigned char bars_js[] = {
#embed "files/bars.js"
};
static const unsigned char cluster_js[] = {
#embed "files/cluster.js"
};
static const unsigned char completion_js[] = {
#embed "files/completion.js"
};
static const unsigned char dom_js[] = {
#embed "files/dom.js"
};
static const unsigned char event_js[] = {
#embed "files/event.js"
};
static const unsigned char events_js[] = {
#embed "files/events.js"
};
static const unsigned char exports_js[] = {
#embed "files/exports.js"
};
static const unsigned char filter_js[] = {
#embed "files/filter.js"
};
static const unsigned char highlight_js[] = {
#embed "files/highlight.js"
};
static const unsigned char index_html[] = {
#embed "files/index.html"
};
static const unsigned char lists_js[] = {
#embed "files/lists.js"
};
static const unsigned char main_js[] = {
#embed "files/main.js"
};
static const unsigned char outage_js[] = {
#embed "files/outage.js"
};
static const unsigned char outcome_js[] = {
#embed "files/outcome.js"
};
static const unsigned char people_js[] = {
#embed "files/people.js"
};
static const unsigned char period_js[] = {
#embed "files/period.js"
};
static const unsigned char proof_js[] = {
#embed "files/proof.js"
};
static const unsigned char query_js[] = {
#embed "files/query.js"
};
static const unsigned char rows_js[] = {
#embed "files/rows.js"
};
static const unsigned char searchbox_js[] = {
#embed "files/searchbox.js"
};
static const unsigned char session_js[] = {
#embed "files/session.js"
};
static const unsigned char space_js[] = {
#embed "files/space.js"
};
static const unsigned char style_css[] = {
#embed "files/style.css"
};
static const unsigned char sums_js[] = {
#embed "files/sums.js"
};
static const unsigned char syntax_js[] = {
#embed "files/syntax.js"
};
static const unsigned char tail_js[] = {
#embed "files/tail.js"
};
static const unsigned char time_js[] = {
#embed "files/time.js"
};

static const struct daybook_console_file files[] = {
    FILE_OF(api_js, "api.js"),
    FILE_OF(bars_js, "bars.js"),
    FILE_OF(cluster_js, "cluster.js"),
    FILE_OF(completion_js, "completion.js"),
    FILE_OF(dom_js, "dom.js"),
    FILE_OF(event_js, "event.js"),
    FILE_OF(events_js, "events.js"),
    FILE_OF(exports_js, "exports.js"),
    FILE_OF(filter_js, "filter.js"),
    FILE_OF(highlight_js, "highlight.js"),
    FILE_OF(index_html, "index.html"),
    FILE_OF(lists_js, "lists.js"),
    FILE_OF(main_js, "main.js"),
    FILE_OF(outage_js, "outage.js"),
    FILE_OF(outcome_js, "outcome.js"),
    FILE_OF(people_js, "people.js"),
    FILE_OF(period_js, "period.js"),
    FILE_OF(proof_js, "proof.js"),
    FILE_OF(query_js, "query.js"),
    FILE_OF(rows_js, "rows.js"),
    FILE_OF(searchbox_js, "searchbox.js"),
    FILE_OF(session_js, "session.js"),
    FILE_OF(space_js, "space.js"),
    FILE_OF(style_css, "style.css"),
    FILE_OF(sums_js, "sums.js"),
    FILE_OF(syntax_js, "syntax.js"),
    FILE_OF(tail_js, "tail.js"),
    FILE_OF(time_js, "time.js"),
};

const struct daybook_console_file *daybook_console_file_at(int place) {
    return place >= 0 && place < (int)(sizeof files / sizeof files[0]) ? &files[place] : NULL;
}
