/// The texts of `README.txt` in a tar export.
///
/// Verifiers accept only texts that they know, the Python ones by SHA-256. So a released text never
/// changes without every verifier learning the new one and keeping the old one.
package enum ExportReadme {
    package static let name: String = "README.txt"

    /// The README for the default export.
    package static let standard: String = """
        Events of a Daybook log, with the proof that they were recorded as they stand here.

        This file does NOT prove that no event is missing. An event that is left out has only its
        leaf entry here, and the reason given for that is not signed. For that proof, ask for a
        complete export: daybook export --complete.

        events-*.csv     the events as a table, for people
        events-*.ndjson  one line for each sequence. "record" is what was recorded, in Base64.
                         A line with "left_out" has the leaf entry alone, and a reason:
                           other           not asked for, or not for this reader
                           administration  it is about users, tokens or settings
                           compacted       a later revision replaced it, and it was removed
                           erased          its content was erased for good
                           outside         it was recorded before or after the period
        proof.txt        ties these lines to a signed checkpoint of the log
        manifest.json    what was asked for, by whom and when

        Do not trust this text or the tables before you have checked the file. You need the log's
        public key, from its owner, and one of these:

            daybook verify FILE.tar --key KEY
            verify_export.py FILE.tar KEY

        Both say what is proven and list what is not: the reasons for leaving events out, how
        times without a zone were read (start_time_utc, stop_time_utc, duration_seconds), the
        names of writers (written_by_name), and who made this file and when.

        """

    /// The README for `export --complete`.
    package static let complete: String = """
        All events of a period of a Daybook log, with the proof that none is missing.

        events-*.csv          the audit events as a table, for people
        administration-*.csv  the administrative events: users, tokens, settings, removals
        events-*.ndjson       one line for each sequence. "record" is what was recorded, in Base64.
                              A line with "left_out" has the leaf entry alone, and a reason:
                                compacted  a later revision replaced it, and it was removed
                                erased     its content was erased for good
                                outside    it was recorded just before or after the period
        removals-*.ndjson     the log's signed records of those compactions and erasures
        proof.txt             ties all of this to a signed checkpoint of the log
        manifest.json         what was asked for, by whom and when

        Do not trust this text or the tables before you have checked the file. You need the log's
        public key, from its owner, and one of these:

            daybook verify FILE.tar --key KEY --strict
            verify_export.py FILE.tar KEY --strict

        Both print the period that is proven. Compare it with the one that you asked for. It is a
        period of recording times, not of the start times that senders gave.

        The file has only what follows from signed bytes. So it has no names of writers, and UTC
        times and durations only where the sender's time has a zone. Who made this file, and
        when, is not proven.

        """

    /// Follows either text if the export begins before the newest expired event.
    package static let expiry: String = """

        Events of this period may have expired under the log's retention policy. Their lines have the
        reason "expired". A line with "subtree" stands for "count" events, and has only their common
        hash. Verifiers of release 0.2.0 cannot read such lines.

        """
}
