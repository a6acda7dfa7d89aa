#include "console.h"

// The web console goes into the program as it is: no build step, no file beside the binary.
#pragma clang diagnostic ignored "-Wc23-extensions"

#define FILE_OF(identifier, file)                                                                                      \
    { file, identifier, sizeof identifier }

static const unsigned char access_changes_js[] = {
#embed "files/access-changes.js"
};
static const unsigned char access_js[] = {
#embed "files/access.js"
};
static const unsigned char admin_css[] = {
#embed "files/admin.css"
};
static const unsigned char api_js[] = {
#embed "files/api.js"
};
static const unsigned char backups_js[] = {
#embed "files/backups.js"
};
static const unsigned char bars_js[] = {
#embed "files/bars.js"
};
static const unsigned char change_filter_js[] = {
#embed "files/change-filter.js"
};
static const unsigned char change_groups_js[] = {
#embed "files/change-groups.js"
};
static const unsigned char change_subjects_js[] = {
#embed "files/change-subjects.js"
};
static const unsigned char change_text_js[] = {
#embed "files/change-text.js"
};
static const unsigned char changes_js[] = {
#embed "files/changes.js"
};
static const unsigned char cluster_css[] = {
#embed "files/cluster.css"
};
static const unsigned char cluster_tiles_js[] = {
#embed "files/cluster-tiles.js"
};
static const unsigned char cluster_js[] = {
#embed "files/cluster.js"
};
static const unsigned char columns_js[] = {
#embed "files/columns.js"
};
static const unsigned char compaction_preview_js[] = {
#embed "files/compaction-preview.js"
};
static const unsigned char compaction_section_js[] = {
#embed "files/compaction-section.js"
};
static const unsigned char compaction_js[] = {
#embed "files/compaction.js"
};
static const unsigned char completion_js[] = {
#embed "files/completion.js"
};
static const unsigned char connect_js[] = {
#embed "files/connect.js"
};
static const unsigned char day_charts_js[] = {
#embed "files/day-charts.js"
};
static const unsigned char directory_js[] = {
#embed "files/directory.js"
};
static const unsigned char dom_js[] = {
#embed "files/dom.js"
};
static const unsigned char earlier_matches_js[] = {
#embed "files/earlier-matches.js"
};
static const unsigned char earlier_runs_js[] = {
#embed "files/earlier-runs.js"
};
static const unsigned char erasure_matches_js[] = {
#embed "files/erasure-matches.js"
};
static const unsigned char erasure_records_js[] = {
#embed "files/erasure-records.js"
};
static const unsigned char erasure_search_js[] = {
#embed "files/erasure-search.js"
};
static const unsigned char erasure_js[] = {
#embed "files/erasure.js"
};
static const unsigned char event_js[] = {
#embed "files/event.js"
};
static const unsigned char events_css[] = {
#embed "files/events.css"
};
static const unsigned char events_js[] = {
#embed "files/events.js"
};
static const unsigned char exports_js[] = {
#embed "files/exports.js"
};
static const unsigned char facets_js[] = {
#embed "files/facets.js"
};
static const unsigned char filemaker_files_js[] = {
#embed "files/filemaker-files.js"
};
static const unsigned char filemaker_macos_txt[] = {
#embed "files/filemaker-macos.txt"
};
static const unsigned char filemaker_scripts_xml[] = {
#embed "files/filemaker-scripts.xml"
};
static const unsigned char filemaker_table_xml[] = {
#embed "files/filemaker-table.xml"
};
static const unsigned char filemaker_windows_txt[] = {
#embed "files/filemaker-windows.txt"
};
static const unsigned char filter_js[] = {
#embed "files/filter.js"
};
static const unsigned char findings_js[] = {
#embed "files/findings.js"
};
static const unsigned char forms_js[] = {
#embed "files/forms.js"
};
static const unsigned char gateway_address_js[] = {
#embed "files/gateway-address.js"
};
static const unsigned char health_js[] = {
#embed "files/health.js"
};
static const unsigned char highlight_js[] = {
#embed "files/highlight.js"
};
static const unsigned char history_js[] = {
#embed "files/history.js"
};
static const unsigned char holds_js[] = {
#embed "files/holds.js"
};
static const unsigned char host_steps_js[] = {
#embed "files/host-steps.js"
};
static const unsigned char hosts_js[] = {
#embed "files/hosts.js"
};
static const unsigned char incidents_js[] = {
#embed "files/incidents.js"
};
static const unsigned char index_html[] = {
#embed "files/index.html"
};
static const unsigned char json_js[] = {
#embed "files/json.js"
};
static const unsigned char lists_js[] = {
#embed "files/lists.js"
};
static const unsigned char log_picture_js[] = {
#embed "files/log-picture.js"
};
static const unsigned char login_js[] = {
#embed "files/login.js"
};
static const unsigned char mail_js[] = {
#embed "files/mail.js"
};
static const unsigned char main_js[] = {
#embed "files/main.js"
};
static const unsigned char members_js[] = {
#embed "files/members.js"
};
static const unsigned char monitor_fields_js[] = {
#embed "files/monitor-fields.js"
};
static const unsigned char monitor_form_js[] = {
#embed "files/monitor-form.js"
};
static const unsigned char monitor_schedule_js[] = {
#embed "files/monitor-schedule.js"
};
static const unsigned char monitor_text_js[] = {
#embed "files/monitor-text.js"
};
static const unsigned char monitors_js[] = {
#embed "files/monitors.js"
};
static const unsigned char mute_js[] = {
#embed "files/mute.js"
};
static const unsigned char navigation_js[] = {
#embed "files/navigation.js"
};
static const unsigned char notes_table_js[] = {
#embed "files/notes-table.js"
};
static const unsigned char notifications_js[] = {
#embed "files/notifications.js"
};
static const unsigned char outage_js[] = {
#embed "files/outage.js"
};
static const unsigned char outcome_js[] = {
#embed "files/outcome.js"
};
static const unsigned char overview_js[] = {
#embed "files/overview.js"
};
static const unsigned char own_problems_js[] = {
#embed "files/own-problems.js"
};
static const unsigned char people_css[] = {
#embed "files/people.css"
};
static const unsigned char people_js[] = {
#embed "files/people.js"
};
static const unsigned char period_js[] = {
#embed "files/period.js"
};
static const unsigned char ping_lines_js[] = {
#embed "files/ping-lines.js"
};
static const unsigned char pings_js[] = {
#embed "files/pings.js"
};
static const unsigned char preview_js[] = {
#embed "files/preview.js"
};
static const unsigned char problem_count_js[] = {
#embed "files/problem-count.js"
};
static const unsigned char problems_js[] = {
#embed "files/problems.js"
};
static const unsigned char proof_js[] = {
#embed "files/proof.js"
};
static const unsigned char provider_login_js[] = {
#embed "files/provider-login.js"
};
static const unsigned char provider_js[] = {
#embed "files/provider.js"
};
static const unsigned char query_js[] = {
#embed "files/query.js"
};
static const unsigned char reader_actions_js[] = {
#embed "files/reader-actions.js"
};
static const unsigned char readers_js[] = {
#embed "files/readers.js"
};
static const unsigned char recent_failures_js[] = {
#embed "files/recent-failures.js"
};
static const unsigned char refresh_js[] = {
#embed "files/refresh.js"
};
static const unsigned char removal_js[] = {
#embed "files/removal.js"
};
static const unsigned char results_js[] = {
#embed "files/results.js"
};
static const unsigned char retention_js[] = {
#embed "files/retention.js"
};
static const unsigned char rows_js[] = {
#embed "files/rows.js"
};
static const unsigned char saved_js[] = {
#embed "files/saved.js"
};
static const unsigned char script_alerts_js[] = {
#embed "files/script-alerts.js"
};
static const unsigned char script_data_js[] = {
#embed "files/script-data.js"
};
static const unsigned char script_links_js[] = {
#embed "files/script-links.js"
};
static const unsigned char script_js[] = {
#embed "files/script.js"
};
static const unsigned char scripts_css[] = {
#embed "files/scripts.css"
};
static const unsigned char scripts_js[] = {
#embed "files/scripts.js"
};
static const unsigned char searchbox_js[] = {
#embed "files/searchbox.js"
};
static const unsigned char session_js[] = {
#embed "files/session.js"
};
static const unsigned char settling_js[] = {
#embed "files/settling.js"
};
static const unsigned char similar_matches_js[] = {
#embed "files/similar-matches.js"
};
static const unsigned char slow_reports_js[] = {
#embed "files/slow-reports.js"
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
static const unsigned char tabs_js[] = {
#embed "files/tabs.js"
};
static const unsigned char tail_js[] = {
#embed "files/tail.js"
};
static const unsigned char targets_js[] = {
#embed "files/targets.js"
};
static const unsigned char time_field_js[] = {
#embed "files/time-field.js"
};
static const unsigned char time_js[] = {
#embed "files/time.js"
};
static const unsigned char token_list_js[] = {
#embed "files/token-list.js"
};
static const unsigned char token_text_js[] = {
#embed "files/token-text.js"
};
static const unsigned char token_js[] = {
#embed "files/token.js"
};
static const unsigned char tokens_js[] = {
#embed "files/tokens.js"
};
static const unsigned char users_js[] = {
#embed "files/users.js"
};
static const unsigned char visits_js[] = {
#embed "files/visits.js"
};
static const unsigned char welcome_js[] = {
#embed "files/welcome.js"
};

static const struct daybook_console_file files[] = {
    FILE_OF(access_changes_js, "access-changes.js"),
    FILE_OF(access_js, "access.js"),
    FILE_OF(admin_css, "admin.css"),
    FILE_OF(api_js, "api.js"),
    FILE_OF(backups_js, "backups.js"),
    FILE_OF(bars_js, "bars.js"),
    FILE_OF(change_filter_js, "change-filter.js"),
    FILE_OF(change_groups_js, "change-groups.js"),
    FILE_OF(change_subjects_js, "change-subjects.js"),
    FILE_OF(change_text_js, "change-text.js"),
    FILE_OF(changes_js, "changes.js"),
    FILE_OF(cluster_css, "cluster.css"),
    FILE_OF(cluster_tiles_js, "cluster-tiles.js"),
    FILE_OF(cluster_js, "cluster.js"),
    FILE_OF(columns_js, "columns.js"),
    FILE_OF(compaction_preview_js, "compaction-preview.js"),
    FILE_OF(compaction_section_js, "compaction-section.js"),
    FILE_OF(compaction_js, "compaction.js"),
    FILE_OF(completion_js, "completion.js"),
    FILE_OF(connect_js, "connect.js"),
    FILE_OF(day_charts_js, "day-charts.js"),
    FILE_OF(directory_js, "directory.js"),
    FILE_OF(dom_js, "dom.js"),
    FILE_OF(earlier_matches_js, "earlier-matches.js"),
    FILE_OF(earlier_runs_js, "earlier-runs.js"),
    FILE_OF(erasure_matches_js, "erasure-matches.js"),
    FILE_OF(erasure_records_js, "erasure-records.js"),
    FILE_OF(erasure_search_js, "erasure-search.js"),
    FILE_OF(erasure_js, "erasure.js"),
    FILE_OF(event_js, "event.js"),
    FILE_OF(events_css, "events.css"),
    FILE_OF(events_js, "events.js"),
    FILE_OF(exports_js, "exports.js"),
    FILE_OF(facets_js, "facets.js"),
    FILE_OF(filemaker_files_js, "filemaker-files.js"),
    FILE_OF(filemaker_macos_txt, "filemaker-macos.txt"),
    FILE_OF(filemaker_scripts_xml, "filemaker-scripts.xml"),
    FILE_OF(filemaker_table_xml, "filemaker-table.xml"),
    FILE_OF(filemaker_windows_txt, "filemaker-windows.txt"),
    FILE_OF(filter_js, "filter.js"),
    FILE_OF(findings_js, "findings.js"),
    FILE_OF(forms_js, "forms.js"),
    FILE_OF(gateway_address_js, "gateway-address.js"),
    FILE_OF(health_js, "health.js"),
    FILE_OF(highlight_js, "highlight.js"),
    FILE_OF(history_js, "history.js"),
    FILE_OF(holds_js, "holds.js"),
    FILE_OF(host_steps_js, "host-steps.js"),
    FILE_OF(hosts_js, "hosts.js"),
    FILE_OF(incidents_js, "incidents.js"),
    FILE_OF(index_html, "index.html"),
    FILE_OF(json_js, "json.js"),
    FILE_OF(lists_js, "lists.js"),
    FILE_OF(log_picture_js, "log-picture.js"),
    FILE_OF(login_js, "login.js"),
    FILE_OF(mail_js, "mail.js"),
    FILE_OF(main_js, "main.js"),
    FILE_OF(members_js, "members.js"),
    FILE_OF(monitor_fields_js, "monitor-fields.js"),
    FILE_OF(monitor_form_js, "monitor-form.js"),
    FILE_OF(monitor_schedule_js, "monitor-schedule.js"),
    FILE_OF(monitor_text_js, "monitor-text.js"),
    FILE_OF(monitors_js, "monitors.js"),
    FILE_OF(mute_js, "mute.js"),
    FILE_OF(navigation_js, "navigation.js"),
    FILE_OF(notes_table_js, "notes-table.js"),
    FILE_OF(notifications_js, "notifications.js"),
    FILE_OF(outage_js, "outage.js"),
    FILE_OF(outcome_js, "outcome.js"),
    FILE_OF(overview_js, "overview.js"),
    FILE_OF(own_problems_js, "own-problems.js"),
    FILE_OF(people_css, "people.css"),
    FILE_OF(people_js, "people.js"),
    FILE_OF(period_js, "period.js"),
    FILE_OF(ping_lines_js, "ping-lines.js"),
    FILE_OF(pings_js, "pings.js"),
    FILE_OF(preview_js, "preview.js"),
    FILE_OF(problem_count_js, "problem-count.js"),
    FILE_OF(problems_js, "problems.js"),
    FILE_OF(proof_js, "proof.js"),
    FILE_OF(provider_login_js, "provider-login.js"),
    FILE_OF(provider_js, "provider.js"),
    FILE_OF(query_js, "query.js"),
    FILE_OF(reader_actions_js, "reader-actions.js"),
    FILE_OF(readers_js, "readers.js"),
    FILE_OF(recent_failures_js, "recent-failures.js"),
    FILE_OF(refresh_js, "refresh.js"),
    FILE_OF(removal_js, "removal.js"),
    FILE_OF(results_js, "results.js"),
    FILE_OF(retention_js, "retention.js"),
    FILE_OF(rows_js, "rows.js"),
    FILE_OF(saved_js, "saved.js"),
    FILE_OF(script_alerts_js, "script-alerts.js"),
    FILE_OF(script_data_js, "script-data.js"),
    FILE_OF(script_links_js, "script-links.js"),
    FILE_OF(script_js, "script.js"),
    FILE_OF(scripts_css, "scripts.css"),
    FILE_OF(scripts_js, "scripts.js"),
    FILE_OF(searchbox_js, "searchbox.js"),
    FILE_OF(session_js, "session.js"),
    FILE_OF(settling_js, "settling.js"),
    FILE_OF(similar_matches_js, "similar-matches.js"),
    FILE_OF(slow_reports_js, "slow-reports.js"),
    FILE_OF(space_js, "space.js"),
    FILE_OF(style_css, "style.css"),
    FILE_OF(sums_js, "sums.js"),
    FILE_OF(syntax_js, "syntax.js"),
    FILE_OF(tabs_js, "tabs.js"),
    FILE_OF(tail_js, "tail.js"),
    FILE_OF(targets_js, "targets.js"),
    FILE_OF(time_field_js, "time-field.js"),
    FILE_OF(time_js, "time.js"),
    FILE_OF(token_list_js, "token-list.js"),
    FILE_OF(token_text_js, "token-text.js"),
    FILE_OF(token_js, "token.js"),
    FILE_OF(tokens_js, "tokens.js"),
    FILE_OF(users_js, "users.js"),
    FILE_OF(visits_js, "visits.js"),
    FILE_OF(welcome_js, "welcome.js"),
};

const struct daybook_console_file *daybook_console_file_at(int place) {
    return place >= 0 && place < (int)(sizeof files / sizeof files[0]) ? &files[place] : NULL;
}
