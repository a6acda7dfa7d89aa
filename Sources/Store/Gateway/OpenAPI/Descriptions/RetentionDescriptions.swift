extension Descriptions {
    /// Compactions, retention, holds and erasures.
    static let retentionTable: String = """
        # post_compactions
        policy: What to remove: `latest` (the default), `latest:DAYS`, `newer-than:DAYS`, `expire:DAYS` or `drop-damaged`.
        dry_run: Only returns a preview, and changes nothing.

        # post_compactions post_retention
        from: The `next` of the preview's previous page.

        # PostCompactionsResponse
        run: The id of the compaction that has begun, as the cluster's status has it.

        # PostCompactionsResponse PostRetentionResponse
        dry_run: This is a page of a preview. Add up the figures of all pages.
        segments: What would happen to each log file of this page.
        next: The value to send as `from` for the next page; null after the last.
        effect: How this page would change the leader's directory.
        readers: The sinks and subscriptions that would lose unread revisions, if the caller may list them. A sink's skipped events count as unread.
        waits_for: With `latest`: the sinks and subscriptions for which unread revisions would stay.
        incidents_affected: The open incidents that would lose their runs, if there are any and the caller may list all monitors.
        events_dropped: With `drop-damaged`: how many unreadable revisions would be given up.
        dropped_sequences: The ranges of the log that have the unreadable revisions.
        holds_affected: With `drop-damaged`: how many held events would lose a revision.
        held_unique_ids: The ids of the held events that would lose a revision, if the caller may list all holds.
        case_holds: With `drop-damaged`: the holds for cases that the caller may list. Nobody can tell whether they cover an unreadable event.

        # PostRetentionResponse
        changed: The setting was stored, and a compaction begins.

        # PostCompactionsResponse.segments PostRetentionResponse.segments
        first_index: The index of the segment's first entry.
        generation: How often the segment has been compacted.
        events_kept: The revisions that keep their content.

        # PostCompactionsResponse.segments PostRetentionResponse.segments Node.compaction
        events_compacted: The revisions that become tombstones.
        events_erased: The revisions whose bytes go because of an erasure.
        events_expired: The revisions that go without a tombstone.
        bytes_before: The size before the compaction: of this segment in a preview, and in a node's status of the segments that it has processed.
        bytes_after: The size after the compaction, of the segments that `bytes_before` counts.

        # .effect
        whole_events_gone: The events that lose their current revision by the policy; 0 for `drop-damaged`, which cannot tell.
        directory_bytes: The change of the whole directory: the sum of `segment_bytes`, `derived_bytes` and `preallocated_bytes`. Negative bytes are freed.
        segment_bytes: The change of the segments as stored, including those that are compressed because of the compaction.
        derived_bytes: The change of the files for index, tree, columns, places and state.
        preallocated_bytes: The change of the unused end of the open segment.

        # .readers .waits_for .waited_for
        kind: `sink` or `subscription`.
        name: What the reader is called in paths and lists.
        application: The slug of the application that owns the sink or subscription; empty if it has none.
        exact: False if `revisions` is only an upper bound: for `drop-damaged`, and for subscriptions beyond the 256 readers furthest behind. Their conditions are not tested, and they get no notification.
        unread_since: After a compaction: since when the sink or subscription could have read the first spared revision, if it still has not.

        # .readers .waits_for
        revisions: How many of the reader's unread revisions would be removed, or spared.

        # .waited_for
        revisions: How many of the reader's unread revisions were spared.

        # .dropped_sequences
        first: The sequence at which the range begins.
        last: The sequence at which the range ends, inclusive.

        # GetCompactionsResponse
        runs: The compactions of this page, the newest first. What the log does not say is null.
        next: The value to send as `before` for the next page; null after the last.
        expired_through: Compactions up to this time may have expired from the list.

        # GetCompactionsResponse.runs
        policy: What the compaction removes, written as for `daybook compact`.
        sequence: The position of the administrative event that began the compaction.
        written_by: The id of the token or session that began the compaction.
        written_by_name: The present name of the token or user that began the compaction.
        scheduled: Whether the retention schedule began the compaction.
        result: `under-way`, or how the compaction ended, such as `completed` or `cancelled`.
        ended_at: When the compaction finished or was stopped.

        # GetCompactionsResponse.runs PostCompactionsStopResponse Cluster.compaction.run
        started_at: When the compaction was ordered.
        revisions_removed: How many revisions lost their content.
        bytes_freed: By how much the segments shrank; negative if they grew.
        revisions_spared: The revisions that `latest` kept only because they were unread.

        # PostCompactionsStopResponse Cluster.compaction.run
        id: The index of the log entry that began the compaction.
        policy: The kind of compaction, without its days: `latest`, `newer-than`, `expire`, `drop-damaged` or `erasures`.
        state: `under-way`, `completed`, `cancelled` by an administrator, `stopped` by a restore or lost outputs, or `no-majority` if the nodes' outputs differ.
        segments: How many log files the compaction covers.
        done_segments: How many of the compaction's log files are finished.
        waited_for: For cluster administrators: the 20 readers furthest behind, of those for which the compaction spared revisions.

        # Cluster.compaction
        run: The newest compaction; null if there has been none.
        done_through: The log index of the newest compaction that the log calls done.
        pending_erasures: The erasures whose bytes are still in files.
        holds: The number of events with a legal hold of their own.
        case_holds: The number of legal holds for cases.

        # Node.compaction
        run: The id of the newest compaction that the node knows.
        stage: `idle`, `working`, `made`, `withheld`, `failed` or `swapped`.
        clock_ahead_ms: How far the node's clock is ahead of the log, if it took no part for that reason.
        swapped_through: The log index of the newest compaction that the node's files show.
        settled: Whether no compaction is under way, and no replaced file is left.
        measuring: The node that got the order is still measuring. It waits up to 10 s after the compaction for compression and column files.
        effect: The measured change of the node's directory. Scheduled compactions are not measured, and a restart forgets the result.

        # GetCompactionsWarningsResponse
        warnings: What stands in the way of this compaction, as sentences for people.
        lagging_readers: A warning, if the caller's preview cannot count some readers' losses.
        notes: Consequences of this policy that are easy to miss.
        backups: Given `rewritten_bytes` and `freed_bytes`: what backups on the same disk will copy.
        advice: Sentences to show for the sum of a preview's pages.

        # GetCompactionsWarningsResponse.advice
        if_nothing_goes: The advice to show if no revision would be removed.
        if_larger: The advice to show if the data would grow.
        if_preallocated: The advice to show for a growth with `preallocated_bytes` above 0.

        # post_retention
        policy: What to remove: `latest`, `latest:DAYS`, `newer-than:DAYS` or `expire:DAYS`.
        every_seconds: The time between compactions, at least 60.
        confirm: Stores the setting and starts a compaction. Without it, the response is a preview.

        # post_retention GetRetentionResponse
        periods: With `expire`: shorter periods of single applications, each as `APPLICATION:DAYS`.

        # GetRetentionResponse Cluster.retention Node.retention .ignored_flags
        policy: What scheduled compactions remove; null if everything is kept.
        every_seconds: The time between scheduled compactions.

        # GetRetentionResponse Cluster.retention Node.retention
        source: Whether the schedule is the cluster's `setting`, or comes from a node's `flags`.

        # Node.retention
        ignored_flags: The schedule of the node's flags, if the cluster's setting overrides them.

        # GetRetentionResponse Cluster.retention
        next_run_at: When the next compaction is due; null if at once, or unknown.
        time_bound: The last compaction by age removed only what was recorded before this time.
        held_back: Whether `time_bound` is earlier than the policy asks for, as after a jump of the clock.
        set_at: When the setting was stored.
        suspended_by: Why nothing is removed for now: a `restore`, or an unfinished `upgrade`.

        # Cluster.retention
        period_count: How many applications have a shorter period of their own.
        own_period: The retention period of the reader's application, if periods differ and the reader may not list them.
        segments_to_record: The segments with earlier removals that are not recorded yet.
        oldest_pending_erasure: The log index of the oldest erasure whose bytes are still in files.
        oldest_event: The first event that is still stored; null if there is none.

        # Cluster.retention.own_period
        application: The slug of the reader's application.
        days: The age from which the policy applies to the application's events.

        # Cluster.retention.oldest_event
        sequence: The oldest stored event's position in the log.
        recorded_at: When Daybook recorded the oldest stored event.

        # post_holds post_case_holds GetHoldsResponse.holds GetCaseHoldsResponse.case_holds
        reason: Why the events must be kept, for people.

        # GetHoldsResponse
        holds: Up to 256 holds of single events. Holds for cases have their own list.
        more: Whether another page follows. Send the last `unique_id` as `after`.

        # GetHoldsResponse.holds PostHeldEventsResponse.held
        unique_id: The event that is held.

        # GetHoldsResponse.holds GetCaseHoldsResponse.case_holds
        author: The id of the token or session that placed the hold.
        since: When the hold was placed.

        # PostHoldsResponse DeleteHoldResponse PostCaseHoldsResponse DeleteCaseHoldResponse
        held: Whether this hold is in force now.

        # GetCaseHoldsResponse
        case_holds: The holds by conditions that the caller may list.

        # post_case_holds GetCaseHoldsResponse.case_holds
        name: What the case is called.
        application: Only events of the application with this slug.
        script_name: Only events of exactly this script.
        recorded_since: Only events recorded at or after this time.
        recorded_until: Only events recorded before this time.

        # post_case_holds
        since: Only events that started at or after this time. Without an offset it is in the zone of the hold's application, or else the caller's.
        before: Only events that started before this time, which is read as `since` is.

        # GetCaseHoldsResponse.case_holds
        started_since: Only events that started at or after this time.
        started_before: Only events that started before this time.

        # GetCaseHoldResponse
        events: How many events the hold covers in this part of the log. Add up all pages.
        next: The value to send as `from` for the next page; null after the last.

        # post_held_events post_erasures_batch
        unique_ids: The ids of up to 1,000 events.

        # PostHeldEventsResponse
        held: The events that are under a legal hold.
        unchecked: The ids that are unreadable, or beyond the caller's scope.

        # PostHeldEventsResponse.held PostErasuresBatchResponse.results
        case: The name of one hold for a case that covers the event, if the caller may learn it.

        # erase_event post_erasures post_erasures_batch post_erasures_records post_erasures_marks
        reason: Why the erasure is made. It stays in the log, so leave personal data out.

        # EraseEventResponse.data PostErasuresResponse
        erased: Always true: the event can no longer be read.

        # EraseEventResponse.data PostErasuresResponse PostErasuresBatchResponse PostErasuresBatchResponse.results
        events: How many revisions were erased.

        # EraseEventResponse.data PostErasuresResponse PostErasuresBatchResponse PostErasuresRecordsResponse
        log_index: The erasure hides the events on every node whose `applied` has reached this entry.

        # PostErasuresBatchResponse
        erased: How many of the ids are erased, now or earlier.
        results: What happened to each id.

        # PostErasuresBatchResponse.results
        unique_id: One of the ids of the request.
        outcome: `erased`, now or earlier; or why the event was not: `held`, `not-found` or `permission-denied`.
        sequence: The position of the event's newest erased revision, if the caller may erase in all applications.
        detail: Why the event was not erased, for people.

        # post_erasures_records
        search.term: The text to look for in administrative events.
        q: The query of an erasure, whose texts are looked for instead.
        dry_run: Only lists the records, and erases nothing.
        from: The `next` of the previous page.

        # PostErasuresRecordsResponse
        dry_run: Whether the records were only listed.
        can_erase: Always true in this release.
        records: The administrative events of this page that quote the text, and can be erased.
        erased: How many administrative events of this page were erased; 0 in a dry run.
        notifications: How many notifications have the text, and are erased with the records unless this is a dry run.
        remaining: What still has the text after the erasure.
        next: The value to send as `from` for the next page. The last page has none.

        # PostErasuresRecordsResponse.records
        sequence: The record's position in the log.
        action: What the administrative event records, such as an export.
        recorded_at: When the administrative event was recorded.
        written_by: The id of the token or session that did the recorded action.
        application: The slug of the application that the recorded action was done for.
        subject: What the action was about, such as a subscription's name.
        address: Where a sink or a monitor sent to, unless that has the text.

        # PostErasuresRecordsResponse.remaining
        kind: The type of thing that has the text.
        name: The name or id of what has the text; for a record, the action.
        application: The slug of the application that owns what has the text.
        sequence: A record's position in the log.
        awaits_upgrade: Only from older releases: the record can be erased after `daybook upgrade finish`.
        spared: The record stays only because it quotes too little of the query.
        quiet_time: The id of the monitor's maintenance window that has the text.

        # post_erasures_preview post_erasures_plan
        q: The query that selects the events to erase. Its texts match whole words.

        # PostErasuresPlanResponse
        query_time: The moment from which relative times counted. Send it to `/v1/erasures/matches`.
        texts: The words and phrases that the query looks for.
        plan: A tree of objects, each with the number of a `part`, or a list in `all` or `any`. Intersect the ids for `all`, and unite them for `any`.
        understood: The query with every operator, and with absolute times.
        widened: The query that also matches inside words.

        # post_erasures_marks
        marks: The closed marks of up to 100 unique_ids, each in 64 hexadecimal digits.
        until: The sequence up to which the caller has found no event with such a mark. The log must still end there.

        # PostErasuresMarksResponse
        outcomes: What happened to each mark. It is `outdated` if the log no longer ends at `until`.
        """
}
