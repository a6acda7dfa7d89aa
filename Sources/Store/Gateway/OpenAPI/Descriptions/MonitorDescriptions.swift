extension Descriptions {
    /// Scripts, monitors, incidents, targets, mail and alert rules.
    static let monitorTable: String = """
        # GetScriptsResponse GetScriptsDetailResponse GetIncidentsResponse
        damaged: Unreadable events were skipped.

        # GetScriptsResponse GetScriptsDetailResponse GetScriptsDismissalsResponse
        complete: False after a limit or 60 s, if damaged events were skipped, or if the gateway does not know an application's zone. Figures and problems may then be wrong.

        # GetScriptsResponse GetScriptsDetailResponse
        as_of: The moment that the response shows. Each page has its own.
        time_zone: The zone in which the days begin and end.
        days: The calendar days that are counted, the oldest first.

        # GetScriptsResponse GetScriptsDismissalsResponse
        total: The number of rows on all pages.
        next_offset: The value to send as `offset` for the next page. The last page has none.

        # GetScriptsResponse
        counts: How many scripts the search finds, in all and with each problem.
        scripts: A row for each application, file and script, sorted by first problem and then by name.
        other_incidents: The open incidents that name no run. Only readers of all applications get them.

        # GetScriptsResponse.counts
        scripts: The number of scripts, with or without a problem.
        failing: The number of scripts whose last run with a result failed.
        overdue: The number of scripts that missed a due time and its grace.
        hung: The number of scripts with a run that is open past its limit.
        slower: The number of scripts whose runs take much longer than before.

        # GetScriptsResponse.days GetScriptsDetailResponse.days
        date: The local day, such as `2027-01-04`.
        start: The moment at which the day begins.
        end: The moment at which the next day begins.

        # Script ScriptRun .dismissals .examples post_scripts_dismiss post_scripts_undismiss post_scripts_retire post_scripts_unretire
        script_name: The script, exactly as its events name it.
        file_name: The file or program that contains the script.
        application: The slug of the application that the script's events were recorded for; empty if they have none.

        # ScriptRun ScriptProblem .examples GetScriptsDetailResponse.hosts post_scripts_retire post_scripts_unretire
        host_name: The computer that the script runs on.

        # Script GetScriptsDetailResponse.days GetScriptsDetailResponse.hosts
        runs: How many events started in the counted days; in a day's row, on that day. Each counts once, by its current revision.
        failures: How many of the counted runs failed.

        # GetScriptsDetailResponse.days GetScriptsDetailResponse.hosts
        median_seconds: The median duration of the finished runs that this row counts.
        p95_seconds: The 95th percentile of the durations of the finished runs that this row counts.

        # Script GetScriptsDetailResponse.hosts
        last_run: The run that started most recently.
        schedule: When runs are expected. For a whole script, it is that of the host that is due first.

        # Script
        hosts: The names of up to 20 computers that the script ran on.
        host_count: How many computers the script ran on.
        median_seconds: The median duration of the finished runs of the last 35 days, or of the last 40 runs if those days have fewer. It does not depend on `days`.
        p95_seconds: The 95th percentile of the durations, over the same runs as `median_seconds`.
        runs_by_day: The number of runs on each of `days`.
        failures_by_day: The number of failed runs on each of `days`.
        schedule_count: How many of the script's jobs have a schedule.
        problems: What is wrong with the script now. That depends on neither `days` nor `time_zone`.
        details: Up to 20 occurrences of each problem.
        more_details: How many occurrences of problems `details` leaves out.
        dismissed: The problems that a dismissal or retirement hides.

        # ScriptRun
        sequence: The position of the run's revision in the log.
        unique_id: The event's id; missing if it was removed meanwhile.
        start_time: When the run began, in UTC.
        duration_seconds: The time from start to stop.
        outcome: How the run ended, or `running`.

        # ObservedSchedule ScriptProblem
        expectation: Where the schedule comes from: it was `stated`, was `observed` in the history, or is a `loose` guess from the gaps between runs.

        # ObservedSchedule
        summary: The schedule in words for people.
        cron: The due times as a cron expression, if they follow the calendar.
        interval_seconds: The time between runs, if they follow each other.
        time_zone: The zone in which the due times hold.
        grace_seconds: How late a run may start.
        next_due: When the next run is expected.
        host_name: The computer that has this schedule.
        retired: The job is not watched until it runs again.

        # ScriptProblem Incident .dismissals .examples post_scripts_dismiss post_scripts_undismiss
        problem: What is wrong with the job: `failing`, `overdue`, `hung` or `slower`.

        # ScriptProblem Incident
        due_at: The first due time that was missed. An `overdue` incident without it says that the job is no longer watched.
        count: The failures or missed runs in a row.
        usual_seconds: The script's median duration before the problem.
        recent_seconds: The recent median of a script that became slower.
        limit_seconds: The duration that the run has exceeded.

        # ScriptProblem
        since: When the problem began.
        message: The problem as a sentence for people.
        sequence: The newest run that has the problem. Send it to dismiss the problem.
        unique_id: The id of the event that shows the problem.
        scope: What the problem's dismissal covers: the whole `script`, one `host`, or a job's `retirement`.
        incidents: The ids of the open incidents about the problem.
        monitor: The name of the monitor, if only its rule finds the problem.

        # GetScriptsDetailResponse
        script: The script's row, as in the list of scripts.
        hosts: The figures of up to 200 computers, those with the latest runs.
        failures: Failed runs in groups by message, ignoring words with digits such as ids and times. Error codes such as `error 5` or `(401)` are kept apart.
        failures_read: How many of the newest failed runs the groups cover.
        failures_total: How many runs failed in the counted days.
        recent_runs: The latest 20 runs, the newest first.

        # GetScriptsDetailResponse.failures
        message: The error text of the group's newest run.
        varies: The runs' texts are not all the same.
        count: How many failed runs the group has.
        first: When the group's oldest run started.
        last: When the group's newest run started.
        sequence: The log position of the group's newest run.
        unique_id: The event id of the group's newest run.

        # GetScriptsDismissalsResponse
        dismissals: The dismissals in force, and the retirements, the newest first.

        # .dismissals
        host_name: The only computer that the dismissal covers; missing if it covers all.
        scope: What the dismissal covers: the whole `script`, one `host`, or a job's `retirement`.
        sequence: The dismissal covers the runs through this position in the log. A dismissal of `slower` instead covers all runs for 28 days.
        dismissed_at: When the dismissal or retirement was made.
        subject: The hash by which administrative events name the script.
        job: The hash by which administrative events name the script on this host.

        # post_scripts_dismiss
        host_name: Covers only this computer, instead of all that have the problem now.
        sequence: The value that the list of scripts has for this problem.
        past_only: Has no effect, because a dismissal never ends the watch of a job. False is refused for `overdue`.

        # post_scripts_undismiss
        host_name: The computer that the dismissal covers. Send it only if the dismissal named one.

        # PostScriptsDismissResponse PostScriptsUndismissResponse
        dismissed: Whether the problem is dismissed after this request.

        # PostScriptsDismissResponse
        has_runs: False if no run has these names. The dismissal then hides nothing.
        warning: A caution about the dismissal, for people.

        # PostScriptsRetireResponse PostScriptsUnretireResponse
        retired: Whether the job is unwatched after this request.

        # Monitor post_monitors update_monitor post_monitor_previews
        name: What the monitor is called in paths and messages. It cannot be changed.
        application: Watches only runs of the application with this slug. An update can set it only for a monitor of all applications.
        query: The runs to watch, such as `script:Nightly`; all if it is empty.
        failed_query: Which runs have failed, instead of `outcome:failed`.
        per: What counts as one job: each `script` (the default), each `host` of a script, or `all` runs. `observed_schedule`, `hung` and `slower` refuse `all`.
        cron: When runs are due, as a cron expression.
        time_zone: The zone of `cron`; by default that of `application` or of the maker's session, else UTC.
        interval_seconds: A run is due this long after the previous one.
        observed_schedule: Runs are due as each script's history suggests.
        grace_seconds: How late a run may start.
        max_duration_seconds: How long a run may take.
        failures: The failed runs in a row before an alert; 1 by default, and 0 for never.
        misses: The missed runs in a row before an alert; 1 by default.
        hung: Reports runs that are open far longer than usual. A monitor with `cron` or `interval_seconds` does so even if this is false, unless it has `max_duration_seconds`.
        slower: Reports scripts whose runs take much longer than before.
        targets: Whom to tell: mail addresses, or notification channels as `KIND:NAME`.
        from: The address that the monitor's mail is sent from.
        reminder_seconds: Repeats the message this often while an incident is open.
        include_notes: Puts the run's notes into messages.

        # Monitor
        id: The monitor's number in the cluster.
        reach: The scope of the monitor's maker, which an update can narrow. A monitor beyond the caller's scope is not listed, and is 403.
        created_at: When the monitor was made.
        changed_at: When the monitor's settings were last updated.
        muted_until: The time until which the monitor's messages are held.
        open_incidents: How many of the monitor's incidents have not ended.
        time_zone_in_effect: The zone in which `cron` is read.
        mail_deliveries: The last attempt for each of the monitor's mail addresses.
        next_due: The next three due times of `cron`.
        error: Why this gateway cannot read the monitor.
        watches: How many jobs the monitor covers, up to 10 s ago.
        hint: Why the monitor's query may not select what was meant.
        quiet_times: The monitor's maintenance windows that are not over.
        warning: A caution about the change that was just made, for people.

        # Monitor.mail_deliveries
        address: One of the monitor's mail recipients.

        # Monitor.mail_deliveries GetTargetsResponse.details MailServer
        last_delivery: The result of the newest attempt to send to this address, target or mail server.

        # LastDelivery
        at: When the attempt was made.
        ok: Whether the receiver accepted the message.
        text: The error, or `delivered`.

        # Monitor.quiet_times mute_monitor
        host_name: Holds only the messages about exactly this computer.
        script_name: Holds only the messages about exactly this script.
        from: When the maintenance window begins, with an offset; by default at once.
        until: When the mute or maintenance window ends, with an offset.
        cron: Begins the maintenance window again at each due time of this cron expression.
        time_zone: The zone in which `cron` is read.
        duration_seconds: How long the mute or maintenance window lasts. `cron` requires it: the elapsed time from each due time, at most the time between two.

        # Monitor.quiet_times remove_quiet_time_monitor
        id: The number of the maintenance window.

        # Monitor.quiet_times
        active: Whether the maintenance window holds messages now.
        begins_at: When the maintenance window's next period starts, unless it is active.
        ends_at: When the maintenance window's present or next period is over.

        # MonitorCoverage
        scheduled: The jobs whose missed runs the monitor reports.
        unscheduled: The number of scripts whose missed runs the monitor cannot report.
        summary: What the monitor watches, in words for people.
        waits_until: The time until which a problem waits for events that an outage may have held up.

        # GetMonitorsResponse
        monitors: The monitors within the caller's scope.
        evaluated: Whether any gateway evaluates monitors.

        # TestMonitorResponse
        queued: The targets for which a message now waits.
        results: With `wait=true`: what happened at each target.

        # TestMonitorResponse.results
        target: A mail address, or a notification channel as `KIND:NAME`.
        state: How the test message fared. It is `waiting` after 20 s, or after 4 s if only another gateway could send. Undelivered messages stay queued.
        text: The result in words for people.

        # PostMonitorPreviewsResponse
        next_due: The schedule's next five due times.
        days: The length of the history that was tried.
        runs: How many runs the monitor selects in the history that was tried.
        scripts: How many scripts the selected runs belong to.
        incidents: How many incidents the monitor would have opened, by problem.
        examples: Some of the incidents that the monitor would have opened.
        complete: False if a limit kept the preview from reading all of the history in `days`.
        watches: How many jobs the monitor covers now.

        # PostMonitorPreviewsResponse.incidents
        failing: The number of incidents about failed runs.
        overdue: The number of incidents about missed runs.
        hung: The number of incidents about runs that stayed open past their limit.
        slower: The number of incidents about scripts that became slower, or finished runs that exceeded `max_duration_seconds`.

        # .examples
        at: When the incident would have opened.

        # GetIncidentsResponse
        incidents: The incidents of this page, the newest first.
        open: How many incidents have not ended, on all pages.
        next: The value to send as `before` for the next page. The last page has none.

        # Incident
        id: The incident's number. Newer ones have higher numbers.
        monitor: The name of the monitor that opened the incident.
        state: Whether the problem still lasts.
        opened_at: When the monitor noticed the problem. Figures such as `due_at` and `count` are those of that moment.
        closed_at: When the incident ended.
        ending: Why the incident ended. `withdrawn` means that the problem is gone although no run shows a recovery.
        notified_at: When the latest alert or reminder about the incident was queued; missing if none was.
        run: The run that shows the problem; missing if that was removed, or the reader may not search it.
        closing_run: The run that ended the incident; missing if there is none, it was removed, or the reader may not search it.

        # GetTargetsResponse
        targets: The names of the notification channels that alerts can go to.
        mail: Whether this gateway can deliver mail.
        from: The usual sender of this gateway's mail.
        details: The state of each target, including the heartbeat's.
        can_change: Whether the caller may create targets.
        has_key: Whether this gateway has the key that encrypts stored secrets.

        # GetTargetsResponse.details PostTargetsResponse PutTargetResponse post_targets
        name: What monitors, alert rules and sinks call the target.
        kind: The service behind a stored target: `slack`, `teams`, `json`, `ntfy` or `pagerduty`.

        # GetTargetsResponse.details
        source: Whether the target's secret is `stored` in the cluster, or a `file` in `--sink-secrets`. A file hides a stored target of its name.
        readable: Whether this gateway can decrypt the target's secret.
        used_by: What sends to the target, for callers who may create targets.

        # post_targets put_target
        secret: The URL and any header lines; for PagerDuty, the routing key. It is stored encrypted.

        # put_target
        new_key: Allows another encryption key than that of the newest secret.

        # test_target
        kind: The service behind the target. It is required if the secret is in a file.

        # TestTargetResponse PostMailTestResponse
        ok: Whether the receiver accepted the message.
        status: The HTTP code of a target's response, if there was one.
        text: The result in words for people.

        # MailServer put_mail
        server: `smtp://HOST` for STARTTLS on port 587, or `smtps://HOST` for port 465.
        from: The usual sender: an address, perhaps with a name.
        user: The login at the mail server. An empty one removes the login.
        insecure_plain: Allows a relay without TLS and login, which exposes messages.

        # put_mail
        password: The password of `user` at the mail server. It is stored encrypted, and a new `server` or `user` needs it.

        # MailServer
        configured: Whether the cluster stores a mail server.
        password_readable: Whether this gateway can decrypt the stored password.
        flags_server: The server from this gateway's flags. It then ignores the stored server and login.
        flags_from: The usual sender of a gateway with `flags_server`.
        problem: Why this gateway cannot send mail.

        # post_mail_test
        email: The address to send the test to.
        from: Another sender than the usual one.

        # update_alert ReadAlertResponse.data UpdateAlertResponse.data
        rules: The whole text of the alert rules.

        # ReadAlertResponse.data UpdateAlertResponse.data
        from: The sender's address that the rules name.
        welcome: Whether newly registered clients get a mail.
        alerts: Each rule as Daybook has read it.

        # ReadAlertResponse.data.alerts UpdateAlertResponse.data.alerts
        alert: The rule's conditions, as text.
        recipients: The mail addresses and targets that it sends to.

        # read_notification ListedNotification ReadNotificationResponse.data
        id: The notification's number, as a string.

        # ListedNotification ReadNotificationResponse.data
        state: What happened, as a fixed word such as `retrying`, `given-up` or `sink-paused`.
        message: What happened, as a sentence for people.
        mail: The number of the message, if the notification is about a single one.
        recipient: The address or target that the message was for; may be empty.
        user_id: The user whom the message was for.
        alert: The alert rule or monitor that the notification is about.
        sink: The name of the sink that the notification is about.
        subscription: The name of the subscription that the notification is about.
        witness: The name of the witness that signed a conflicting checkpoint.
        sequence: The log position of the event that the notification is about.
        attempts: How often Daybook has tried to send the message.
        reason: The cause, in words for people.
        created_at: When the notification first appeared.
        updated_at: When the notification last changed.
        read_at: When somebody marked the notification as read.
        """
}
