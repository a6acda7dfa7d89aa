extension Descriptions {
    /// The description of each operation, which follows its summary.
    static let operationTable: String = """
        # operations
        create_event: Responds when a majority of the nodes has the event on disk. Repeating a post is safe: known content is a duplicate, and other content is the next revision. With `Prefer: wait=SECONDS` the response waits for the event's `proof`.
        read_event: Returns the event as it was sent, with its times in UTC and its outcome. An older revision also needs `audit_events_fmp/history`.
        read_event_history: Returns every revision that is still stored, and says in `may_lack` if some are gone.
        search_events: Looks only at the newest revision of each event, unless `as_of` or `revisions` asks for the past. All pages show the moment of the first.
        count_events: Counts what a search would find: in total, by attributes, and in buckets of start times.
        erase_event: Does the same as `POST /v1/erasures`, with the envelope of the compatible routes.
        create_token: Returns the secret once; Daybook keeps only its hash. The caller can grant only permissions that it holds.
        list_tokens: Never shows secrets. The attributes are `id`, `application`, `name`, `kind`, `created_at` and `state`, which is `active` or `revoked`.
        revoke_token: The token stops working, and its open streams end. It stays in the list.
        create_session: Returns a token that lasts 7 days, or 72 hours without use, unless the user has `remember_me`. The body is the JSON object in base64. That hides nothing, so use HTTPS.
        read_session: Returns the session with its user and roles. Users need no permission for their own sessions.
        delete_session: The session's token stops working. Users need no permission for their own sessions.
        list_sessions: Users without the permission see their own. The attributes are `id`, `user_id`, `application`, `created_at` and `used_at`.
        begin_sso_session: Keep `state` and `verifier`, and send the browser to `url`. When it returns, compare `state`, and call `sessions/create_sso` at any gateway.
        create_sso_session: Ends a sign-in that `sessions/begin_sso` began. The body is the JSON object in base64. A rejected answer is `invalid-token`, and an unreachable provider `not-ready`.
        register_client: Gives the user the account type `client`, after a request got `client-required`. The body is the JSON object in base64.
        change_password: Takes the present password and the new one. The body is the JSON object in base64.
        create_user: Daybook sends no invitation, so tell the person the password yourself. `access` is the simplest way to give rights.
        read_user: Returns the profile, account types and roles, but never a password or its hash.
        list_users: The attributes are `id`, `email`, `first_name`, `last_name`, `company_name`, `records`, `roles`, `created_at` and `updated_at`.
        update_user: Changes only what the request names, and reports who gains or loses access. Users can turn their own `remember_me` off without a permission.
        delete_user: Reports the loss of access, and lists the working tokens that the user made.
        create_application: An application is a group of events with its own users and tokens. It gets the standard roles, and the store's time zone unless the request names one.
        read_application: Returns the application's name, and how the times of its events are read.
        list_applications: The attributes are `slug` and `name`.
        update_application: Changes only what the request names. Recorded events keep the moments that their times were read as.
        delete_application: The application's monitors go with it. The deletion is refused while the application has events, because a new one with this slug would get them.
        create_role: The role belongs to the application that the request acts for. The response says who gains access.
        list_roles: The attributes are `role`, which is `APPLICATION/ROLE`, and `application`, `slug` and `name`.
        update_role: Changes only what the request names, and reports who gains or loses access.
        delete_role: Reports who loses access. With `stop_at_lockout`, nothing changes if somebody could no longer log in.
        list_services: A service is a group of routes that can be withdrawn together. The attributes are `service` and `deployed`.
        deploy_service: The service's routes accept requests again, on all gateways.
        withdraw_service: The service's routes respond with 404 `service-not-found`, on all gateways.
        list_routes: Lists the names by which routes can be withdrawn. The attributes are `route` and `deployed`.
        deploy_route: The route accepts requests again, on all gateways.
        withdraw_route: The route responds with 404 `route-not-found`, and so do the native routes that need the permission of this name.
        list_notifications: Notifications tell of failed messages, sinks and files. The attributes are `id`, `state`, `recipient`, `alert`, `reason`, `created_at`, `updated_at` and `read`.
        read_notification: The first request sets `read_at`. Later ones change nothing.
        read_alert: Returns the text of the rules, and how Daybook has read it.
        update_alert: The new text replaces all rules. If it has an error, the old rules stay.
        post_events: The body is NDJSON or one JSON array, of objects with the fields of a single post. Each line of the response has its own `code` and `status`, and for a recorded event the receipt in `data`. A refused event does not stop the others. The last lines can be missing; the header `Daybook-Events` counts all events.
        post_events_dry_run: Takes the body of a bulk post. Each line's `data` is the event as a read would return it. Whether it is already recorded is not checked.
        replay_events: Returns the matching revisions as NDJSON of the schema `Event`, or as Server-Sent Events. Without `follow`, the end is fixed when it begins. Administrative events also need `administration/replay`.
        get_event: An older revision also needs `audit_events_fmp/history`. An event beyond the caller's scope is 404, like an unknown one.
        get_volume: Returns the log's sequence at equal intervals. It needs the scope `all`.
        get_export: Streams a replay as a file. CSV, NDJSON and JSON end with the totals, unless `closing_row` is false. Administrative events also need `administration/replay`.
        get_recording_period: Gives the `recorded_since` and `recorded_until` for a tar export. They differ from the start times for events that were imported or revised later.
        post_erasures: Hides the event at once, and a compaction then removes its bytes. Later posts under its `unique_id` are not recorded. An event under a legal hold is refused. The administrative event names the newest 1,000 erased revisions in `details.sequences`.
        post_erasures_batch: The status is 200 even if nothing was erased, so check each `outcome`. After a 503 some ids may be erased; repeat the request.
        post_erasures_records: Works in pages, and lists in `remaining` what still has the text. It also needs `events/replay` and `administration/replay` for all applications.
        post_erasures_preview: Returns a line with `texts`, `understood` and `warnings`, then one with `unique_id` and `sequences` for each event. The first line has a `caution` if they are nearly all events. They must fit `--query-memory-mib`; otherwise use `/v1/erasures/plan`. The query is not recorded. It also needs `audit_events_fmp/erase`.
        post_erasures_plan: For more events than a preview holds. List each part from `/v1/erasures/matches` with the same `until`, and combine the ids as `plan` says. The query is not recorded. It also needs `audit_events_fmp/erase`.
        get_erasures_matches: Streams the ids for one part of the response of `/v1/erasures/plan`. The query is not recorded. It also needs `audit_events_fmp/erase`.
        post_sso_test: Says what a sign-in with this code would lead to, but creates no user and no session.
        create_subscription: Creating the subscription again with the same settings returns it where it stands, with a `hint` if that is not `from`.
        get_subscriptions: Shows each subscription's conditions and position, and the age of its oldest unread revision.
        delete_subscription: Forgets the subscription's position. With `application`, an administrator deletes another application's, which also needs `cluster/subscriptions`.
        reset_subscription: Ends the subscription's lease, and counts the revisions that are read again or skipped. With `removals` it cannot move forward, and restart rows stay. With `application`, an administrator resets another application's, which also needs `cluster/subscriptions`.
        get_subscription_events: Returns the same events until they are acknowledged. While one reader has the lease, others get 409 `subscription-in-use`.
        acknowledge_subscription: Responds when a majority has stored the position, and no later page begins before it, at any gateway. One that moves nothing writes nothing.
        get_cluster_subscriptions: Covers all applications within the caller's scope, sorted by application and name.
        post_sinks: A sink takes the conditions of a subscription, and Daybook keeps its position and retries for it.
        get_sinks: Shows each sink's settings, state and last error, and the age of its oldest undelivered revision.
        delete_sink: Ends the sink's delivery, and forgets its position and skipped events.
        pause_sink: The sink keeps its position, and nothing is sent until it is resumed.
        resume_sink: Continues where the sink stopped, or at `from`. Events that this passes over are listed as skipped.
        update_sink: Changes only what the request names. An empty condition removes that condition.
        get_sink_skipped: Returns ranges of sequences, each with the reason why it was not delivered.
        delete_sink_skipped: Takes ranges off the list without sending them. The bounds must not divide a range.
        resend_sink: Queues each skipped range that overlaps the bounds for another attempt, as a whole.
        test_sink: Waits for the receiver. A failure is 502 `sink-not-reached`.
        get_self: Lets a client offer only the actions that will be allowed. Any valid token or session may ask.
        get_permissions: Runs the checks that each request would meet, and says why one would be refused.
        get_cluster: Returns what the gateway last heard, even without a majority. A field is null or missing if it does not apply, is unknown, or is only for administrators. A host that has heard no leader since its start accepts only its own `admin-token`.
        get_cluster_settings: Says whether reads are recorded, who gets health alerts, and whether backups are watched.
        post_cluster_settings: Each request changes one setting, and returns them all.
        post_cluster_transfer: Safe to repeat. The node may lack 8 MiB of the log. After an abandoned transfer, the old leader continues.
        post_cluster_seal: Afterwards, everything that was acknowledged before is in sealed segments, which `GET /v1/cluster/files` returns.
        get_cluster_segments: Returns the sequences and size of each of the leader's archived log files.
        get_cluster_files: A piece is the `manifest`, the `state` after a SEAL, a file's `digests` (after its length in 8 bytes), or a `chunk` of 64 KiB. Check digests against the manifest, and chunks against the digests. A piece that is gone is 404 `no-such-piece`, and an unreadable one 409 `damaged-piece`. With `Prefer: zstd-frame`, a chunk may come as one zstd frame, which never has the chunk's length.
        post_cluster_backups: Writes the event `backups/finish`, or with a `reason` `backups/fail`. Daybook does not check these claims.
        post_cluster_backups_retire: The destination no longer counts as late or failed. Retiring an unknown one succeeds.
        get_cluster_entries: Returns log entries as they are stored, and neither waits nor seals. A response ends with its segment or before 1 MiB, but has one entry if there is any. Ask again until you have the entry `Daybook-Last-Index`. Entries that a compaction, an expiry or an erasure has rewritten are 410 `entries-rewritten`: make a new backup. An erased event is among the bytes until its segment is rewritten. With `record_reads`, each thread of a gateway records a token's first read, and another only after an hour without any.
        post_cluster_copies: Claims or renews the lease of a destination. It is no event, and an unchanged report writes nothing. Daybook does not check the position against the destination, but one beyond the log's end is 409 `beyond-the-log`. A 33rd destination is 409 `too-many-copies`.
        post_cluster_recoveries: Only for `daybook recover`. A later recovery reads this event, because the old stores may be deleted by then.
        post_erasures_marks: Only for `daybook recover`. Later posts under these ids are not recorded, but no stored event is hidden.
        post_cluster_invitations: For `daybook host invite`. The invitation lasts an hour, and voids the node's earlier secret. It ends when its node is promoted or removed, and with a restore.
        post_cluster_join_status: Needs HTTPS to the gateway itself, and the invitation's secret. After `join` it needs the key too, and then also works after the hour.
        post_cluster_join: Needs HTTPS to the gateway itself, and records `members/join`. An unknown or expired secret gets 401, and one that is bound to another key 403.
        get_cluster_members: Returns each node's address and vote, and how far its disk is behind the leader.
        post_cluster_members: A learner gets the log, but does not count for the majority. Safe to repeat. Members cannot change until enough voters have fetched the files of the last compaction.
        post_cluster_members_move: The other nodes then connect to the node at its new address. Safe to repeat.
        post_cluster_members_promote: The node then counts for the majority. It may lack 1 MiB of the log. Safe to repeat.
        post_cluster_members_remove: Also ends the host's own tokens. It gets 403 if that would end the last way in for an administrator. Safe to repeat.
        post_cluster_upgrade: This is `daybook upgrade finish`, which turns on a release's new features. It gets 403 if it would end the caller's token, or the last way in for an administrator. Safe to repeat.
        post_compactions: Responds as soon as the compaction has begun; `GET /v1/compactions` shows how it ends. A dry run comes in pages: send `next` as `from` until it is null. A page may have no segments, and its `next` is no count of segments.
        get_compactions: Says who began each compaction, how it ended, and what it removed.
        post_compactions_stop: Responds with the stopped compaction, or with 409 `no-compaction`. It waits for a scheduled one that is due.
        get_compactions_warnings: Returns sentences about effects that the figures of a preview do not show.
        get_holds: Returns the holds of single events, 256 a page.
        post_holds: Compactions keep the event and erasures are refused, until the hold is removed.
        delete_hold: The event can be compacted and erased again, unless a hold for a case covers it.
        get_retention: Returns the policy and interval of scheduled compactions, and the periods of single applications.
        post_retention: With `confirm`, it replaces the whole setting, including `periods`, and starts a compaction. That cannot be undone.
        delete_retention: Scheduled compactions then follow `--compact-every` and `--compact-policy`, if the leader has them.
        get_case_holds: Returns each hold's conditions, reason and author.
        post_case_holds: Compactions keep the matching events, and erasures are refused. A hold of this name with other conditions is 409 `hold-exists`.
        get_case_hold: Counts the events that the hold covers, in pages. Add up `events`, and send `next` as `from` until it is null.
        delete_case_hold: The hold's events can be compacted and erased again, unless another hold covers them.
        get_tlog_checkpoint: Returns the size and root hash of the Merkle tree as a signed note. With `--tlog-public`, the routes under `/tlog` need no token.
        get_tlog_vkey: Returns the log's verifier key as one line of text, in the form that verifiers of signed notes take.
        get_tlog_proof: Returns the hashes that lead from the event to a signed checkpoint. It is 404 while no checkpoint covers the event, and after its expiry.
        get_tlog_consistency: Returns the hashes that show that the log has only grown since the older size.
        get_tlog_tile: Follows the C2SP specification tlog-tiles, so other verifiers can read the tree. A tile never changes, and may be cached.
        post_cluster_anchor: For `daybook backup`. The log keeps the hashes that a consistency proof from this size needs.
        get_health_live: Responds with 200 whenever the process serves HTTP, even without a leader.
        get_health_ready: Responds with 200 while the cluster accepts events, and otherwise with 503 and one reason a line. With full disks, reads and administration go on.
        get_health_member: Responds with 200 whatever space the disks have. Use it for a rollout, because `/health/ready` stays 200 while the host's own node is cut off.
        get_health_host: Only for the other hosts of the cluster, which can decrypt it.
        get_metrics: Each metric explains itself in its HELP line. It needs no token, and shows more with one.
        get_openapi_json: Describes every route of this release as OpenAPI 3.1, from which clients can be generated.
        get_scripts: Counts each event once, by its current revision and `start_time`. Starts before 1971 or more than 26 hours ahead are ignored, and so is the file `ping/log`. It is recorded like a search.
        get_scripts_detail: The script's median and p95 are exact. A script without runs is 404 `no-such-script`. The request is recorded like a search.
        get_scripts_dismissals: Lists the dismissals of the scripts within the caller's scope.
        post_scripts_dismiss: The job stays watched. The administrative event has hashes in place of the names. It also needs `audit_events_fmp/index`.
        post_scripts_undismiss: Takes the names and the problem of the dismissal. It also needs `audit_events_fmp/index`.
        post_scripts_retire: Use it for a job that was switched off on purpose, so that it is not reported as overdue.
        post_scripts_unretire: Undoes a retirement without waiting for the job's next run.
        post_monitors: The monitor opens an incident for each problem of each job, and tells its targets. The request also needs `audit_events_fmp/index`.
        get_monitors: Returns the settings and state of the monitors within the caller's scope.
        get_monitor: Returns the monitor's settings, open incidents, next due times and maintenance windows.
        delete_monitor: The monitor's incidents end without a message.
        update_monitor: Changes the fields that it names; null, an empty string or 0 clears one. Clearing `failures` turns alerts about failed runs off. Simultaneous updates are applied one after the other. It also needs `audit_events_fmp/index`.
        mute_monitor: The monitor still opens incidents. With `host_name`, `script_name`, `from` or `cron` it adds a maintenance window, unless the monitor has the same one.
        unmute_monitor: Maintenance windows that repeat, or have yet to begin, stay.
        remove_quiet_time_monitor: Takes the `id` of a maintenance window from the monitor's `quiet_times`.
        test_monitor: With `wait=true`, it reports what happened at each target. It also needs `audit_events_fmp/index`.
        post_monitor_previews: Takes the settings of a monitor, and stores and sends nothing. It also needs `audit_events_fmp/index`.
        get_incidents: An incident is one problem of one job, from the moment a monitor notices it until it ends.
        get_targets: A target is a notification channel, such as a Slack webhook. No secret is shown.
        post_targets: Monitors and alert rules can then send to the target as `KIND:NAME`.
        put_target: The target's name and kind stay. The new receiver is told of the open incidents.
        delete_target: The response is 409 `target-in-use` while a monitor, alert rule, sink or heartbeat names the target.
        test_target: A refusal by the receiver is 200 with `ok` false. The heartbeat's target cannot be tested.
        get_ping: Follows the slug form of the Healthchecks pinging API. The body of a POST is the job's output. An unknown key is 404.
        get_sso_login: Tells a login page whether to offer a provider, passwords or both. It needs no token.
        get_sso: Returns everything but the client secret, and names the users whose access the provider does not control.
        put_sso: A new issuer needs `client_secret`, and is checked: 409 `provider-unusable`. The request is `not-ready` if the settings changed meanwhile.
        delete_sso: Reports who loses access. With `stop_at_lockout`, nothing changes if somebody could no longer log in.
        get_mail: For cluster administrators. The password is never shown.
        put_mail: The change applies to all gateways without a restart. Simultaneous updates are applied one after the other.
        delete_mail: Afterwards, only gateways with a mail server in their flags send mail.
        post_mail_test: Waits up to 25 s, and reports a refusal as 200 with `ok` false. Each thread of a gateway runs 8 such tests at once.
        post_held_events: Covers the holds of single events and those for cases.
        """
}
