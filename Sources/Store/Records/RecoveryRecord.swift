import JSON

/// The details of the administrative event that `daybook recover` ends with. A later recovery reads
/// it, because the old stores may be deleted by then.
package struct RecoveryRecord: Equatable, Sendable {
    package static let action: String = "cluster/recover"
    /// Further clusters, writers and open runs are left out.
    package static let listLimit: Int = 100

    package struct WriterCount: Equatable, Sendable {
        /// The id of a token or a user in the old store.
        package let id: String
        package let revisions: UInt64

        package init(id: String, revisions: UInt64) {
            self.id = id
            self.revisions = revisions
        }
    }

    /// The recovered revisions are those without alerts among these sequences.
    package var sequences: Range<Sequence>
    /// The time at which the newest of the old stores ends.
    package var historyEnd: Timestamp
    /// Whether the administrator left erasures of the old stores undone.
    package var skipsErasures: Bool
    /// The public names of the old stores' clusters.
    package var clusters: [String] = []
    package var writers: [WriterCount] = []
    /// The recovered starts that users had posted, and that have no stop.
    package var openRuns: [Sequence] = []

    package init(sequences: Range<Sequence>, historyEnd: Timestamp, skipsErasures: Bool) {
        self.sequences = sequences
        self.historyEnd = historyEnd
        self.skipsErasures = skipsErasures
    }

    /// Reads the members that order a later recovery; nil if they are malformed.
    package init?(details: [UInt8]) {
        guard let json = try? JSONAnswer(parsing: details), case let root = json.document.root,
            let from = UInt64(json.text("from", root)),
            let until = UInt64(json.text("until", root)), from <= until,
            let end = RFC3339.timestamp(json.text("recorded_until", root))
        else { return nil }
        self.init(
            sequences: Sequence(from)..<Sequence(until), historyEnd: end,
            skipsErasures: json.isTrue("without_erasures", root))
    }

    /// The event's details, which are also the body of the request that records it.
    package var details: [UInt8] {
        let counts = writers.prefix(Self.listLimit).map { "\($0.id):\($0.revisions)" }
        let runs = openRuns.prefix(Self.listLimit).map { "\($0)" }
        return JSONObject([
            "from": sequences.lowerBound.value, "until": sequences.upperBound.value,
            "recorded_until": historyEnd, "without_erasures": skipsErasures,
            "clusters": Array(clusters.prefix(Self.listLimit)), "writers": counts,
            "open_runs": runs,
        ]).jsonBytes
    }
}
