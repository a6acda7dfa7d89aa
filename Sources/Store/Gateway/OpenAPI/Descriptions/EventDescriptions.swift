extension Descriptions {
    /// Events, searches, counts, exports, subscriptions and sinks.
    static let eventTable: String = """
        # create_event
        unique_id: Names the run; a later post with this id revises it. It has no control characters, and is compared as bytes: an accented letter and a letter with a combining accent give two ids.
        script_name: The script or job that ran. It must not be empty.
        host_name: The computer on which the script ran. It must not be empty.
        file_name: The file or program that contains the script. It must not be empty.
        start_time: When the run began, such as `2027-01-04T02:30:00Z`. A time without an offset is in the application's zone.
        stop_time: When the run ended; leave it out while it runs. It must not be a second or more before `start_time`, and an earlier stop has the duration 0.
        notes: Any JSON values, up to 65,536 bytes as sent. They decide the outcome. The secret of a Daybook token becomes `[redacted]`.
        updated_in: Free text that says where this revision was made.
        expected_revision: Refuses new content unless this is the event's current revision, or its highest. With 0, the event must not exist.

        # Receipt
        unique_id: The id of the run, as it was posted.
        sequence: The revision's position in the log. It counts all events from 0, without gaps.
        revision: The number of this version of the event, from 1.
        recorded_at: When Daybook recorded the revision. It always increases.
        duplicate: Whether nothing was appended. Then this content was already recorded, and the numbers are those of that revision; with `erased` there are no numbers.
        erased: An event with this `unique_id` was erased, so nothing was recorded.
        leaf_hash: The revision's hash in the log's Merkle tree.
        salt: The random bytes in `leaf_hash`. Keep them to verify the event later.
        proof: With `Prefer: wait=SECONDS`: the signed proof that the revision is in the log.
        current: Present, as false, if another revision is the current one. A writer who may no longer revise the event does not get it.
        current_revision: With `current`: the number of the revision that counts. It is missing if that one was removed, or its number is 4,194,304 or more.
        compacted: A compaction has removed this content, so it can no longer be read.

        # Event FoundEvent
        unique_id: The id that the writer gave the run. All its revisions share it.
        script_name: The script or job that ran.
        host_name: The computer on which the script ran.
        file_name: The file or program that contains the script.
        start_time: When the run began, as it was sent.
        stop_time: When the run ended, as it was sent.
        notes: The JSON values that were sent. Line breaks between them become spaces.
        notes_short: With `view=list`: the first 200 bytes of the notes.
        updated_in: The writer's free text that says where this revision was made.
        start_time_utc: The moment that `start_time` was read as.
        stop_time_utc: The moment that `stop_time` was read as.
        duration_seconds: The time from start to stop.
        outcome: `ok` or `failed` if a note says so. Otherwise `ok` with a `stop_time`, and `running` without one.
        outcome_note: The index, from 0, of the note that decided the outcome.
        outcome_rule: How a note decided the outcome: by a `stated` outcome, by another field of an object (`member`), or by its `text`.
        alerts_suppressed: The revision was posted with `alerts=false`.
        current: Present, as false, for a late start or a recovered revision that did not replace the current one.
        erased: The event was erased, and this row only marks its place.
        compacted: A compaction removed this revision's content, and left this tombstone.
        sequence: The row's position in the log. It counts all events from 0, without gaps.
        revision: The number of this version of the event, from 1.
        recorded_at: When Daybook recorded the revision. It always increases.
        leaf_hash: The revision's hash in the log's Merkle tree.
        application: The slug of the application that the event was recorded for.
        written_by: The id of the token that wrote the revision, or `SESSION/USER` for a session.
        written_by_name: The present name of the token or user that wrote the revision. Unlike the other fields, it can change.

        # ExportRow
        action: What an administrative event records, such as `tokens/create`.
        subject: What the administrative action was about, such as a token's id.
        details: Further facts of the administrative action. `changes` has the `old` and `new` value of each field; secrets are `[redacted]`.
        expired: This row stands for the consecutive expired events from `first_sequence` through `sequence`.
        first_sequence: Where the expired events that this row stands for begin.

        # SubscriptionRow
        removal: With `removals`: says which revisions to delete from a copy.
        restart: With `removals`: says to empty the copy, and read again from 0.

        # Removal
        reason: Why the revisions are gone: `erased`, `expired`, `compacted` or `damaged`.
        sequences: The removed ranges, each a pair of its first and last sequence. One may include sequences that the reader never got, and may come again.

        # Restart
        reason: Why the copy cannot be corrected: `restored`, `outputs-lost`, `damaged` or `unlisted`.

        # read_event read_event_history erase_event post_erasures post_holds
        unique_id: The id under which the event was posted.

        # read_event
        revision: Returns the version with this number instead of the current one.

        # History
        results: The event's revisions, the oldest first.

        # History SearchPage Counts GetVolumeResponse ExportTotals SubscriptionPage GetScriptsResponse GetScriptsDetailResponse
        may_lack: The reasons why events of the requested period may be missing. It is absent if there is none.

        # SearchPage Counts GetVolumeResponse ExportTotals SubscriptionPage GetScriptsResponse GetScriptsDetailResponse
        expired: The newest expired event, if the request reaches back so far.

        # ExpiryHorizon
        before_sequence: The sequence after the newest expired event.
        recorded_through: The `recorded_at` of the newest expired event.
        in_period: Present, as false, if `since` rules the expired events out.

        # search_events count_events create_subscription post_sinks update_sink
        q: A query that events must match, such as `host:fm1 outcome:failed`.
        search.term: A text that events must contain in any attribute, ignoring case.
        filters: Conditions that must all hold, as `NAME:VALUE` or just `running`. The names are those of the conditions of `GET /v1/events`.

        # search_events count_events
        search.attributes: Looks for `search.term` only in these: `unique_id`, `script_name`, `host_name`, `file_name`, `notes`, `updated_in`.
        query_time: The moment from which relative times in `q` count; now by default.
        written_by: Only revisions of the token whose id has these 16 digits. Compacted revisions no longer name their token.
        as_of: Sees only what was recorded through this sequence or time. It needs `audit_events_fmp/history`.
        page.seconds: Responds after so many seconds, from 1 to 60, with what was found so far. A sort by `start_time` ignores it.
        skip_damaged: Leaves out unreadable events and says so in `may_lack`, instead of failing.

        # search_events
        view: `full` by default. `summary` has fewer fields, and `list` has `notes_short` in place of the notes.
        sort.by: `sequence` (the default), `recorded_at` or `start_time`.
        revisions: `newest` by default. `any` returns and counts every revision that matches, and needs `audit_events_fmp/history`.

        # SearchPage
        results: The matching events of this page.
        count: The number of all matches, if the request asked for it. Unless `complete`, it is the number so far.
        complete: False if the request reached its limit of work. Then `results` may be empty: continue with `next`.
        next: The value to send as `page.after` for the next page. It does not expire, but belongs to its conditions, order and reader.
        read_as: The query in Daybook's own syntax, if `q` had to be translated.
        hint: Says why `q` may not select what was meant.

        # SearchPage Counts
        searched: How far the request got, if it did not finish.
        as_of: The last sequence that the request's `as_of` includes; null before the first record.

        # SearchProgress
        events: How much of the log was read so far, in events.
        of: How many events there are to read in all.

        # SearchHint
        message: The advice, as a sentence for people.
        query: A corrected query to try.

        # count_events
        by: Also counts for each value of these attributes: `script_name`, `host_name`, `file_name`, `application`, `updated_in`.
        every: Also counts in buckets of start times: `minute`, `hour`, `day`, `week` or `month`. Weeks begin on Monday.
        value_buckets: Gives each listed value its own buckets.
        empty_buckets: Also lists buckets without events, between the bounds of `start_time` in `filters` and `q`.
        time_zone: The zone that buckets follow. At a clock change a repeated hour is two buckets, and a day may have 23 or 25 hours.
        filters_in_time_zone: Also reads the times of filters in `time_zone`.
        sort.by: Orders values, the highest first: `count` (the default), `running`, `failed`, `seconds`, `longest`, `average`, `median`, `p95`, or the `last` start.
        page.size: The values to list for each attribute: 100 by default, at most 1,000.
        percentiles: False leaves out `median_seconds` and `p95_seconds`, which is faster. `sort.by` cannot use them then.

        # Counts CountGroup CountBucket
        count: The number of matching events.
        running: The number of matching events without a `stop_time`. They may also count as `failed`.
        failed: The number of matching events whose outcome is `failed`.
        seconds: The sum of the durations, exact to the millisecond.
        longest_seconds: The duration of the longest finished run.
        longest_sequence: Where the longest run is in the log.
        median_seconds: The median duration, by nearest rank. It is within 1% of the true value, and exact if all durations are whole seconds up to two minutes.
        p95_seconds: The 95th percentile of the durations, as exact as `median_seconds`.
        first_start_time: When the earliest of the counted runs began.
        last_start_time: When the latest of the counted runs began.

        # Counts
        values: For each attribute in `by`, the figures of its listed values.
        others: For each attribute in `by`, the events whose values are not listed.
        buckets: With `every`: the figures of each interval of start times.
        complete: False if the time ran out, or an attribute has too many values. An event that is revised and compacted during the count can be missing all the same; `may_lack` reports that.
        too_many_values: Attributes with more distinct values than a count keeps. Values that first occur after that limit are only in `others`, however frequent they are.

        # Counts.values
        script_name: The figures of each listed script.
        host_name: The figures of each listed host.
        file_name: The figures of each listed file.
        application: The figures of each listed application.
        updated_in: The figures of each listed value of `updated_in`.

        # Counts.others
        script_name: The number of events of unlisted scripts.
        host_name: The number of events of unlisted hosts.
        file_name: The number of events of unlisted files.
        application: The number of events of unlisted applications.
        updated_in: The number of events with unlisted values of `updated_in`.

        # CountGroup
        value: The text that these events have in the attribute.
        buckets: With `value_buckets`: this value's figures in each interval.

        # CountBucket
        time: The interval's local beginning, such as `2026-11-24T13:00:00+01:00`, or from days on `2026-11-24`.
        start: The interval's beginning in UTC.
        end: The beginning of the next interval, in UTC.

        # GetVolumeResponse
        buckets: Equal intervals of the period. The difference between two sequences is what was recorded in between, including revisions and administrative events.
        until: The log's sequence at the end of the period.
        recorded_until: The time at which the period ends.

        # GetVolumeResponse.buckets
        time: When the interval begins.
        sequence: The first event that was recorded at or after the interval's beginning.

        # GetExportResponse
        events: The exported rows, in the order of the log.
        export: The totals, which end a whole file.

        # ExportTotals
        rows: How many rows the file has.
        first_sequence: The log position of the first row.
        last_sequence: The log position of the last row.
        left_out: Counts the removed revisions that may have matched, and have no row.
        erasures_counted: Present, as false, if the reader may not learn of erasures.
        query: The `q` that selected the events.
        query_time: The moment from which the query's relative times counted.

        # ExportTotals.left_out
        compacted: Revisions whose content a compaction removed.
        erased: Revisions of events that were erased.
        expired: Events that retention removed, if there are any.

        # GetRecordingPeriodResponse
        recorded_since: The value to give the export's parameter `recorded_since`.
        recorded_until: The value to give the export's parameter `recorded_until`. A period that has not ended gets none.
        notes: With `complete`: sentences on how the archive differs from the period. They count up to 50,000 other events.

        # create_subscription post_sinks
        name: What to call the subscription or sink in paths and lists.
        from: The sequence or time to begin at; by default the next new event.

        # create_subscription post_sinks update_sink Subscription Sink
        removals: Adds the rows that say which events to delete from a copy.

        # Subscription Sink ResetSubscriptionResponse
        name: What the subscription or sink is called in paths and lists.
        next_sequence: The subscription or sink's position: everything before this sequence is done with.
        hint: Advice for people, such as that an existing subscription or sink does not stand at `from`.

        # Subscription Sink
        filters: The conditions that select the subscription or sink's events, as `NAME:VALUE`.
        search.term: The text that the subscription or sink's events must contain.
        q: The query that the subscription or sink's events must match.
        made_by: The id of the token or session that created the subscription or sink.
        created_at: When the subscription or sink was set up.
        behind: The sequences between the subscription or sink's position and the log's end, whether it selects them or not. A subscription has it only in the cluster's list.
        oldest_unread_at: In lists: when the oldest unread revision that the subscription or sink selects was recorded; null if there is none. It is missing without a leader, or if the search ran out of time; the next request continues that search.
        oldest_unread_age_seconds: The age of the oldest unread revision; 0 if nothing is unread.

        # Subscription ResetSubscriptionResponse Cluster.overdue_subscriptions
        application: The slug of the application that owns the subscription; empty if it has none.

        # Subscription
        reach: The scope of the subscription's creator. With `all`, a caller with the scope `own` does not see it in lists, and gets 403 for it.
        read_until: When the present reader's lease ends.

        # GetSubscriptionsResponse GetClusterSubscriptionsResponse
        subscriptions: The subscriptions that the caller may see. Sinks have their own list.

        # reset_subscription
        from: The sequence or time to move to. It is required.
        dry_run: Only counts, and changes nothing.

        # ResetSubscriptionResponse
        dry_run: Whether the revisions were only counted, and the subscription was not moved.
        previous_sequence: The subscription's position before the reset.
        read_again: The revisions that the subscription selects, and will return a second time.
        skipped: The revisions that the subscription selects, and will now never return.
        may_lack: The reasons why revisions between the old and the new position are gone.

        # SubscriptionPage
        events: The next unacknowledged rows. There may be fewer than `limit`, even before the log's end.
        sequence: Acknowledge this to finish the whole page.
        lease: The reader's lease, to send with all further requests. Other readers are refused until about 60 s after the last one.
        generation: The value to send with each acknowledgement. A reset, a restart row and a restore change it.
        caught_up: Whether the page reaches the end of the log.

        # acknowledge_subscription
        sequence: The page's `sequence`, or that of the last event that you processed.
        lease: The value that came with the page.
        generation: The value that came with the page. An outdated one gets 409 `subscription-reset`.

        # post_sinks Sink
        kind: The type of receiver: `webhook`, `splunk`, `otlp`, `syslog`, `slack`, `teams`, `json`, `ntfy` or `pagerduty`.

        # post_sinks update_sink Sink
        address: The receiver's URL. The kinds `slack`, `teams`, `json`, `ntfy` and `pagerduty` have none, and use the target of the sink's name.
        batch: For `webhook` and `json`: sends several events in each request.
        without_notes: Delivers events with their notes left out.
        administration: Also delivers administrative events.
        newline_framing: For `syslog`: one message a line, without a length.

        # Sink
        state: `waiting` while no gateway delivers, and `failing` if the latest attempt failed.
        reason: Why the sink is paused, failing or waiting.
        skipped: How many events are listed as skipped.
        resending: How many skipped events wait to be sent again.
        last_success_at: When the receiver last accepted events.
        last_error: Why the latest failed attempt failed.
        last_error_at: When `last_error` occurred. It does not move while retries fail in the same way.

        # GetSinksResponse
        sinks: All of the cluster's sinks, each with its state.

        # GetSinkSkippedResponse
        skipped: The ranges of the log in which events were not delivered.

        # GetSinkSkippedResponse.skipped
        first_sequence: Where the range begins.
        last_sequence: Where the range ends, inclusive.
        count: The most events that the receiver lacks in this range.
        cause: `refused` for one event, `rejected` for part of an OTLP batch, or `passed` by a resume.
        reason: The cause in words for people.
        skipped_at: When delivery went on without the events of this range.
        resending: Whether the range waits to be sent again.

        # TestSinkResponse
        taken: Always true: a failed test is 502 `sink-not-reached`.
        acknowledged: Whether the receiver confirmed the event. A syslog server confirms nothing.
        """
}
