extension Descriptions {
    /// The cluster's status, members and backups.
    static let clusterTable: String = """
        # Cluster PostClusterJoinStatusResponse
        cluster_id: The cluster's public name, in 32 hexadecimal digits.
        version: The release of the gateway that responds.

        # Cluster
        leader: The node that leads, if this gateway reaches it.
        unreached_leader: A leader that other nodes hear, and this gateway does not.
        term: The highest Raft term among the nodes that this gateway hears. It grows with each election.
        serves: Whether a leader is ready. The cluster accepts events if this is true and `disks_full` is false.
        disks_full: Whether events are refused for lack of free space.
        slow_reports: Present while the leader lacks more than one column file.
        members_changing: Whether a change of members is not applied yet.
        survives_node_loss: Whether events would be accepted after the loss of any one node; null if unknown. It says nothing about clients.
        critical_nodes: The nodes whose loss would leave no majority of linked voters that can store events.
        commit: The index of the last committed entry. Unless the cluster `serves`, it is one node's, which may lack later changes.
        next_sequence: The sequence that the next event will get. Unless the cluster `serves`, it is one node's.
        compaction: Compactions, erasures and holds as the log has them. Unless the cluster `serves`, they are one node's.
        old_files: Whether the nodes have deleted the files that compactions and erasures replaced.
        retention: The leader's schedule of compactions, and its progress.
        retention_paused: Whether scheduled compactions fail because the log's time is ahead of the clocks.
        erasures_wait_since: Since when erasures have waited without one finishing.
        upgrade: The cluster version, and what prevents a newer one.
        mail: The mail and chat messages of the whole cluster.
        one_process: The only node runs in the gateway's process, as under `daybook serve`.
        serve: The gateway is part of a `daybook serve`, alone or as a member.
        rehearsal: The store was restored only to rehearse a restore.
        file_system: An opaque name of the file system of `serve`, by which a backup finds that it shares the disk.
        installation: For readers who see addresses: the units, settings file and data directory that advice names.
        gateway_clock_ahead_ms: How far a separate gateway's clock is ahead of the nodes'; negative if behind. It is missing unless they are over 10 s apart.
        restart_obstacles: For readers who see addresses: what would keep a separate gateway from serving after a restart.
        host_excluded: Why this host takes no part: it was `removed`, is a `copy` of a running host, or has lost its node port.
        founding: Whether a new cluster of `--cluster-hosts` still waits for three voters.
        setup_findings: For readers who see addresses: this host's problems with its list of hosts, volumes and HTTPS.
        restore_advice: For readers who see addresses, while listed hosts have no leader: the copies of the log that they know, and how to restore the newest.
        clients: Under `daybook serve`: whether clients can use each host by the cluster's DNS name.
        findings_of_hosts: For cluster administrators: the problems that other hosts report of their own gateways.
        open_problems: For cluster administrators: problems of single gateways that were announced, and have not ended.
        gateway_sends_mail: Whether this gateway is set up to deliver mail.
        gateway_mail_problem: Why this gateway cannot use the stored mail settings.
        last_mail_error: Why the last attempt at the mail server failed.
        gateway_library_error: Why this gateway cannot send what it is set up for, and what to install.
        shared_settings: For cluster administrators, under `daybook serve`: the settings that a joining host inherits, without their values. `doctor` compares those of all hosts.
        access: For cluster administrators: the users, tokens and roles with broad rights.
        sinks: Each sink with its position and state.
        overdue_subscriptions: For cluster administrators: the subscriptions that have left a revision unread for a day, the oldest first. The first ten are in `findings`.
        missing_heartbeat_target: The name of this gateway's heartbeat target, if no such target exists.
        client_secret_readable: Whether this gateway can decrypt the secret for the sign-in provider.
        sign_in_error: For cluster administrators: why sign-in fails at this gateway.
        tokens_of_absent_users: The working tokens of linked users who are suspended, have no mapped role, or have not signed in for 30 days.
        revoked_tokens_tried: For cluster administrators: revoked tokens that this gateway has refused three times or more since its start, the last time within an hour.
        failing_senders: For cluster administrators: programs whose events keep being refused.
        unknown_senders: For cluster administrators: the addresses whose posts without a known token keep being refused.
        stored_targets: How many notification channels the cluster stores.
        unreadable_targets: The stored targets that this gateway cannot decrypt.
        forbidden_targets: The targets that this gateway may not send to without `--sink-allow`.
        alerting: For cluster administrators: the state of Daybook's ways to raise an alarm.
        backups: For cluster administrators: the last backup of each destination, and the copies that follow the log.
        limits: How much of each counted limit is in use.
        doubted_settings: Time zones and date orders that events contradict, and date orders that had to be guessed.
        certificates: The certificates that the gateway presents, or was shown.
        witnesses: The outside services that this gateway asks to cosign checkpoints.
        nodes: Each member as this gateway last heard it.
        findings: The health problems that `daybook doctor` would report, the gravest first.
        warnings: Problems that are less grave than `findings`, as sentences for people.
        summary: The cluster's state in words for people. The wording may change.

        # Cluster.summary
        headline: Whether events are accepted, and what is wrong.
        outlook: What happens next, or on the loss of another node; may be empty.

        # Cluster.slow_reports
        message: A sentence that tells users why reports are slow.
        percent: The share of the column files that the leader has.
        waits_for: What keeps the column files from being written: free space (`room`), or a `repair`.

        # Cluster.old_files
        gone: Whether no node that answers has a file that a compaction replaced; false without a leader. Other nodes and old data directories may still have the bytes.
        erased_through: Erasures with a `log_index` up to this one have left the files of the nodes that answer; missing while unknown.
        pending: The nodes that answer, and still have files that a compaction replaced.

        # Cluster.old_files.pending
        node: The id of a node that still has replaced files.
        reason: Why the node has not deleted the replaced files, if that is known.

        # Cluster.upgrade PostClusterUpgradeResponse
        rules: The cluster version, which decides the features that the log allows.
        since: The index of the entry from which the cluster version applies.

        # Cluster.upgrade
        newest_rules: The newest cluster version that this gateway knows.
        waits_for: What prevents a newer version, in words for people.

        # Cluster.mail
        owed: How many messages wait to be sent, including those to chat targets.
        oldest_owed_at: When the oldest waiting message was queued.
        oldest_unmuted_at: When the oldest waiting message that is not refused, unwanted or muted was queued; null if there is none. It is missing if that is the oldest of all. The mute of a host or script shows only at the sending gateway.
        unread_notifications: How many notifications nobody has marked as read.
        alerts: The number of alert rules.
        welcome: Whether newly registered clients get a mail.
        needs_mail_server: Whether an alert rule or a monitor sends mail.

        # Cluster.installation
        node_unit: The systemd service that runs the node.
        gateway_unit: The systemd service that runs the gateway.
        settings_file: The path of the gateway's configuration.
        data_directory: The path under which the node keeps its files.
        packaged: Whether one of the package's units is known to run the server.
        demo: `daybook demo` runs the nodes, and the events are samples.
        container: The container image runs the server.
        host_list: `--cluster-hosts` is set.
        makes_backups: `--backup-directory` is set.

        # .restart_obstacles
        disabled_unit: The server's systemd service, if that is not enabled.
        unresolved: The addresses that the server cannot look up, and has only from its cache.

        # .findings .setup_findings .findings_of_hosts .open_problems
        finding: The kind of problem, as a word that stays the same across releases.
        node: The id of the node that the problem is about.
        subject: What tells the problem from others of its kind and node, such as a sink's name.
        problem: One sentence that says what is wrong.
        meaning: What follows from the problem for events.
        host: Where to run `command`, if not here.
        command: A command line that helps; empty if none is known to help without harm.
        severity: How grave this kind of problem is.
        runbook: The anchor of the section in the troubleshooting guide that has the remedy.

        # Cluster.clients
        state: `failing` if clients may be unable to use the other hosts when one fails; `unchecked` if that is unknown.
        shared_name: The cluster's DNS name.
        age_ms: The time since the check of the hosts began.
        unchecked: Why the check of the hosts is incomplete.
        hosts: What the check found at each member.

        # Cluster.clients.hosts
        node: The id of the host's node.
        state: `usable`, or what keeps clients from the host. `unlisted` means that the cluster's DNS name does not lead there.
        flaw: Why browsers refuse the host's certificate.
        valid_from: When the host's certificate begins to be valid.

        # Cluster.access
        administrators: The users who may do everything. Up to 10 are named.
        tokens_reaching_all: The tokens whose scope is all applications.
        roles_reaching_all: The roles whose scope is all applications.
        may_register: The users who can still become clients without an administrator.
        tokens_ending_at_upgrade: The tokens that stop working with `daybook upgrade finish`.
        roles_narrowing_at_upgrade: The roles that lose rights with `daybook upgrade finish`.

        # Cluster.overdue_subscriptions
        name: What the subscription is called in paths and lists.
        oldest_unread_at: When the subscription's oldest unread revision was recorded.

        # .failing_senders .unknown_senders
        address: Where posts without a known token come from, or `others` for all beyond a limit.
        token: The id of the sender's token; missing for the sessions of an application.
        token_name: The label that people gave the sender's token.
        application: The slug that the posts were for; empty if they name none.
        count: How many requests were refused, not how many events.
        first_at: When the sender's first refused post came.
        last_at: When the sender's latest refused post came.
        last_reason: Why the sender's post at `last_at` was refused.
        reported_until: When the problem ends, unless another post is refused.

        # Cluster.alerting GetClusterSettingsResponse PostClusterSettingsResponse
        notify: The targets and mail addresses that get health alerts.
        notify_is_default: Whether nobody has chosen who gets health alerts, so that they go to the targets of the monitors of all scripts.

        # Cluster.alerting
        heartbeat: The target to which this gateway reports that it is alive.
        failing_targets: The targets of alerts whose last delivery failed.
        failing_addresses: The addresses of alerts whose last mail the server did not accept.
        refusing_targets: The targets and addresses that have refused a message, and may accept others.
        monitor_problem: A sentence about monitors that are not evaluated.
        spanning_monitors: Up to 10 monitors that count several scripts as one job, because that was once the default.

        # .failing_targets .failing_addresses .refusing_targets
        name: The target, or the mail address.
        error: Why the delivery failed.

        # Cluster.backups
        watched: Whether missing, failed and late backups are reported.
        has_timer: Whether the gateway's host has the package's backup timer.
        restored_at: When this cluster was made from a backup.
        recorded_since: When the cluster began to record backups. Earlier ones may be missing.
        destinations: The places that backups went to. The one that reported last comes first.
        copies: The destinations that follow the log.
        advice: What to improve, as sentences for people.
        erasure_note: A sentence about what backups keep of erased events.

        # .destinations .copies post_cluster_backups post_cluster_backups_retire post_cluster_copies
        # PostClusterBackupsResponse PostClusterBackupsRetireResponse PostClusterCopiesResponse
        destination: Where the backups go, as `HOST:/DIRECTORY`.

        # .destinations .copies
        failed_at: When the last attempt at this destination failed, unless one has succeeded since.
        failure: The error of the last attempt, if it failed.

        # .destinations
        host: The part of `destination` before its colon.
        directory: The part of `destination` after its colon.
        regular: Whether further backups are expected at this destination.
        service: Whether the package's service makes these backups.
        succeeded_at: When the last good backup ended.
        last_sequence: The newest event in the last good backup.
        kept_until: An estimate of when all backups that are now at this destination will be gone, if backups go on.
        late_at: When the next backup counts as late.

        # .destinations post_cluster_backups
        verified: Whether the backup was checked after it was written.
        uploaded: Whether the backup was sent elsewhere. Once one was, only such backups count at this destination.
        same_disk: Whether the backup is on the server's own disk.
        keep: The value of `--keep`, such as `14` or `30d`.

        # .copies
        since: When a writer first reported this copy.
        writer: The host that writes the copy; missing if none runs.
        last_sequence: Every event through this one is copied.
        age_seconds: The age of the oldest event that the copy lacks, rounded up; 0 if it lacks none, and missing if unknown.
        lacks_since: The time of the oldest committed event that the copy lacks.

        # Cluster.limits
        name: What is counted, such as `active_tokens`.
        used: How much of the limit is in use; null if unknown.
        limit: The most that the cluster allows of what is counted.
        remedy: What makes room under the limit, in words for people.

        # Cluster.doubted_settings
        application: The slug of the application that has the setting.
        host_name: The computer whose events do not fit the setting.
        setting: Which of the application's settings is in doubt.
        since: When the doubt about the setting first arose.
        message: The evidence, as a sentence for people.
        command: A command line that corrects the setting.

        # Cluster.certificates
        holder: Whom the certificate is for.
        file: The path that the gateway read the certificate from; empty for a node's, and for readers who see no addresses.
        expires_at: The end of the certificate's validity.
        days_left: The whole days until the certificate expires, rounded toward 0: negative only from a day after its end.
        external_issuer: The CA that issued the certificate, if that is not the cluster's own.
        renewal_overdue: Whether a certificate from an external CA should have been replaced by now.
        renews_itself: The certificate's host replaces it without being asked.
        renewal_error: Why the host could not replace the certificate.
        web_authority: This certificate is the CA that clients trust for the hosts' own HTTPS certificates.

        # Cluster.witnesses
        name: The witness, as its key names it.
        signed_events: The size of the last checkpoint that the witness signed for this gateway; 0 if none since the gateway's start.
        failures: The requests in a row that brought no signature from the witness.
        conflict_events: The size of the witness's checkpoint, if the log does not continue that.
        error: For readers who see addresses: why the last request to the witness brought no signature.

        # Node Member PostClusterJoinStatusResponse.members
        id: The node's number in the cluster.
        address: Where the other nodes connect to this node. In the status it is empty for readers who may not see addresses.
        member: A `voter` counts for the majority, and a `learner` only follows.
        lag_entries: How many entries the node's disk lacks; null while the leader has not confirmed that.

        # Node PostClusterJoinStatusResponse.members
        reachable: Whether the gateway hears the node.
        invited: Whether the cluster promotes this learner by itself.
        link_error: For readers who see addresses: why the gateway's last attempt to reach the node failed.

        # Node Member
        incarnation: Identifies the node's disk, as the leader has it on record; null if it has none.
        disk_went_back: Whether the node has lost entries that it had acknowledged.
        position_known: Whether the serving leader has confirmed the node's `lag_entries`.

        # Member
        reachable: Whether the leader hears the node.
        durable_index: The last entry that the leader knows to be on the node's disk.

        # Node
        role: The node's part in Raft, or `down`.
        protocol: The newest version of the protocol between servers that the node speaks.
        clock_ahead_ms: How far the node's clock is ahead of the middle of all members' clocks; negative if behind.
        log_ahead_ms: How far the time of the newest entry is ahead of the node's clock; 0 if it is not.
        reaches_elsewhere: Members that the node reaches at an address from `--nodes`, and not at that of the log.
        term: The newest Raft term that the node knows.
        commit: The last entry that the node knows to be committed.
        applied: The last entry whose effect the node's reads show.
        last_index: The newest entry in the node's log.
        next_sequence: The sequence after the last event that the node has.
        confirmed_sequence: The sequence before which the node's disk is known to have all events.
        differed_from: The first sequence that was not the majority's, if the node has replaced its log since its start.
        altered_from: The first sequence that the node's altered files may affect.
        alteration: What was altered in the node's files, while that is not repaired.
        contradicts_leader: Whether the leader's log differs from the node's own.
        refused_disks: The peers that the node refuses, because they have lost entries that they acknowledged.
        set_aside: Up to 32 old data directories that a repair or a restore left.
        tree_events: The size of the node's Merkle tree.
        signed_events: The size of the newest signed checkpoint that the node has applied.
        has_log_key: Whether the node can sign checkpoints.
        log_key_id: Identifies the key that the node signs with.
        unsigned_seconds: How long events have waited for a signed checkpoint.
        signing_stalled: Whether events have waited too long for a signed checkpoint.
        retention: The schedule that the node follows when it leads.
        log_bytes: The size of the node's segments as they are stored.
        segments: The number of the node's log files.
        archived_through: The last entry in the node's archive.
        disk_free_bytes: The space that is left on the node's file system.
        disk_total_bytes: The size of the node's file system; 0 until that is measured.
        disk_watermark_bytes: The node accepts no events while less than this is free.
        disk_low: Whether the node's free space is below `disk_watermark_bytes`.
        bytes_per_day: How fast the node's data grow; 0 if unknown.
        days_left: The days until the node's free space falls to the watermark, if nothing is removed. Backups on the same disk count too. It is missing while no growth is known.
        scrub_passes: How often the node has checked its whole archive since its start.
        repaired_chunks: Pieces of segments that the node has repaired since its start. A new segment that was written wrong and discarded counts as one.
        repaired_entries: Single log entries that the node has repaired since its start.
        damaged_entries: Up to 16 ranges of entries that the node cannot read, such as `1-812 2077-3011`.
        takeover: The node's progress while it fetches whole segments from another node.
        compaction: The node's part in the newest compaction.
        space: What the node's directory holds, by kind of file.
        columns: The extra files that make searches faster.
        needs_room: Work that waits for free disk space.
        hears: The peers from which the node has had a frame in the last 3 s.
        does_not_hear: The peers from which the node has had no frame in the last 3 s.
        answers_leader: Whether the leader gets responses from the node.
        stalled: Whether the node lags, and has stopped catching up.
        no_progress_ms: How long the node has stored nothing while it lags.
        uptime_ms: The time since the node's process started.
        silent_ms: The time since the gateway, or a node that it reaches, last heard this unreachable node.
        link_refused: For readers who see addresses: a program answered at the node's address, but TLS or the greeting failed.
        volume: `empty` or `other-cluster`, if the node's listed host answers that it lacks the node's store.
        restored_as_new_cluster: A cluster that was restored from this one has answered at the node's address.
        old_hosts: Hosts of the cluster that this one was restored from, which have connected to the node in the last 90 s.
        restart_obstacles: For readers who see addresses: what would keep the node from serving after a restart. These are also `warnings`.
        summary: The node's state in words for people. The wording may change.

        # Node.reaches_elsewhere
        id: The other member's number.
        address: Where the node reaches the other member.

        # Node.old_hosts
        id: The old node's number, or 0 for a gateway.
        address: Where the old host connected from, without a port; empty for readers who see no addresses.

        # Node.set_aside
        path: Where the directory is. Readers who see no addresses get only the last part.
        by: What left the directory behind: a `repair` or a `restore`.
        may_hold_erased: Whether the directory may still have the bytes of erased events.

        # Node.takeover
        fetched_bytes: The size of the whole segments that the node has fetched so far.
        total_bytes: The size of the segments that the node lacked when it began to fetch.

        # Node.space
        segment_bytes: The size of the log's own files.
        index_bytes: The size of the files that find events, including column files.
        tree_bytes: The size of the Merkle tree's files.
        other_bytes: The size of manifests, snapshots, temporary and unknown files.
        preallocated_bytes: The size of the spare segment, and of the unused end of the open one.
        total_bytes: The size of the whole directory.
        files: The number of files in the directory.
        bytes_per_day: How fast the directory grows.
        growth_seconds: The period over which the directory's growth was measured.

        # Node.columns
        bytes: The size of all column files.
        missing_segments: The archived segments that wait for a column file.

        # Node.needs_room
        for: The work that waits for free disk space.
        bytes: About how much more space the waiting work needs.

        # Node.summary
        name: The name of a listed host.
        state: Such as Leader, Follower or Down.
        position: How much of the log the node has.
        note: Explains an unusual state or an unknown position.
        space: The free space, and how long it lasts.

        # GetClusterSettingsResponse PostClusterSettingsResponse post_cluster_settings
        record_reads: Whether searches, reads and replays are recorded in the log. Exports always are.
        watch_backups: Whether missing, failed and late backups are reported.

        # post_cluster_settings
        notify: The targets and mail addresses that get health alerts, or only `none` or `default`.

        # post_cluster_transfer post_cluster_members post_cluster_members_move post_cluster_members_promote
        # post_cluster_members_remove post_cluster_invitations post_cluster_join post_cluster_join_status
        # PostClusterInvitationsResponse PostClusterJoinStatusResponse
        node: The number of the node that the request is about.

        # post_cluster_members post_cluster_members_move
        address: The `HOST:PORT` at which the other nodes connect to this node.

        # PostClusterTransferResponse
        leader: The node that leads now.
        term: The Raft term in which the new leader leads.

        # PostClusterTransferResponse PostClusterUpgradeResponse
        already: Whether the cluster was in the requested state before this request.

        # Membership
        entry: The index of the log entry that set these members.
        voters: How many members count for the majority.
        members: All nodes, as the leader knows them.
        ended_tokens: After a removal: the host's own tokens, which no longer work, if the caller may list tokens.
        active_tokens: After a removal: the working tokens that were made with the removed host's tokens.

        # post_cluster_invitations
        digest: The SHA-256 of a new secret of 32 bytes, in hexadecimal.
        proof: In hexadecimal, the HMAC-SHA-256 of the text `daybook invitation NODE`, a line feed and the digest's bytes. The key is the host's file `tls/peer-ca.key`.
        reason: A remark for the administrative event `members/invite`.

        # PostClusterInvitationsResponse
        expires_at: When the secret stops working, an hour from now.

        # post_cluster_join post_cluster_join_status
        secret: The invitation's 32 bytes, in hexadecimal.
        key: 32 random bytes in hexadecimal, to which `join` binds the invitation. `join/status` needs it only after that.

        # PostClusterJoinStatusResponse
        time: The gateway's clock, for the joining host to compare.
        members: Each node of the cluster, with its progress.

        # PostClusterSealResponse
        sealed_through: The index of the entry that ends the sealed segments.
        next_sequence: The sequence after the last event in the sealed segments.
        stored_targets: How many targets the log stores with encrypted secrets, if any.
        has_client_secret: The log stores an encrypted secret for the sign-in provider.
        has_mail_password: The log stores an encrypted password for the mail server.

        # GetClusterSegmentsResponse
        segments: The leader's archived log files.

        # GetClusterSegmentsResponse.segments
        first_sequence: Where the segment's events begin.
        next_sequence: The sequence after the segment's last event.
        bytes: The segment's size before compression.
        generation: How often the segment was compacted.
        sealed_at: When the segment was closed for new entries.

        # post_cluster_backups
        sequence: The newest event in the backup. It is required without a `reason`.
        reason: The error, if the backup failed.
        kind: What started the backup: `terminal`, `script` (the default) or `service`.

        # PostClusterBackupsResponse PostClusterBackupsRetireResponse
        warning: Why the status does not count a reported backup.

        # post_cluster_copies
        writer: A random id of the process that copies.
        host: The name that the status shows for the process that copies.
        until: The first sequence that the destination lacks. Without it, the last position stays.
        reason: The last error. It stays until a report has `until` and no `reason`.
        release: Gives up the lease, so that another writer need not wait for its end.

        # PostClusterCopiesResponse
        granted: Whether the report counted, and is committed.
        writer: The host that holds the lease.
        term_seconds: How long a lease lasts after the last report.

        # post_cluster_recoveries
        from: The first sequence among which the recovered revisions are.
        until: The sequence after the last recovered revision.
        recorded_until: The time at which the newest of the old stores ends.
        without_erasures: Whether the administrator left erasures of the old stores undone.
        clusters: The ids of the old stores' clusters, up to 100.
        writers: Up to 100 old tokens and users with their recovered revisions, as `ID:COUNT`.
        open_runs: The sequences of up to 100 recovered starts that users had posted, and that have no stop.

        # PostClusterRecoveriesResponse
        recorded: Always true: the log has the event `cluster/recover`.

        # PostClusterAnchorResponse
        anchored: Always true: the checkpoint of this size stays provable.
        """
}
