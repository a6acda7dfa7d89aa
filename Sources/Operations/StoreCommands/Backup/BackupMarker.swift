import Bytes
import CommandLine
import JSON
import Linux
package import Records
import SegmentLog

/// The file that says that a directory is a backup, and through which entry. Written last.
package struct BackupMarker: Equatable, Sendable {
    package static let name = "backup"
    static let limit = 4_096

    package let clusterID: Identifier
    /// RFC 3339.
    package let createdAt: String
    /// The last entry that is in it.
    package let lastIndex: UInt64
    /// Its events are those below this sequence.
    package let nextSequence: UInt64
    let series: BackupSeries
    /// Whether the package's nightly service made it.
    var isService: Bool = false
    /// What the run that made a dated backup was to keep; nil before release 0.8.0.
    var keeping: Keeping?

    init(of manifest: Manifest, createdAt: Timestamp, series: BackupSeries) {
        self.series = series
        clusterID = manifest.clusterID
        var time: [UInt8] = []
        RFC3339.append(createdAt, to: &time)
        self.createdAt = String(decoding: time, as: UTF8.self)
        lastIndex = manifest.lastIndex.value
        nextSequence = manifest.nextSequence.value
    }

    /// Reads the file's bytes; nil when they are not what `encoded` made.
    init?(_ bytes: [UInt8]) {
        guard let answer = try? JSONAnswer(bytes) else { return nil }
        let root = answer.document.root
        guard answer.text("format", root) == "1",
            let cluster = Identifier(answer.text("cluster_id", root)),
            RFC3339.timestamp(answer.text("created_at", root)) != nil,
            let last = UInt64(answer.text("last_index", root)),
            let next = UInt64(answer.text("next_sequence", root))
        else { return nil }
        if answer.member("series", root) == nil, answer.member("series_began_at", root) == nil {
            series = .first
        } else {
            guard let number = UInt32(answer.text("series", root)),
                let began = RFC3339.timestamp(answer.text("series_began_at", root))
            else { return nil }
            series = BackupSeries(number: number, beganAt: began)
        }
        clusterID = cluster
        isService = answer.isTrue("service", root)
        keeping = try? Keeping(answer.text("keep", root))
        createdAt = answer.text("created_at", root)
        lastIndex = last
        nextSequence = next
    }

    var encoded: [UInt8] {
        var object: JSONObject = [
            "format": 1, "cluster_id": "\(clusterID)", "created_at": createdAt,
            "last_index": lastIndex, "next_sequence": nextSequence,
        ]
        if let began = series.beganAt {
            object += ["series": series.number, "series_began_at": began]
        }
        if isService { object.add("service", true) }
        object.add("keep", keeping?.text)
        return object.jsonLine
    }

    /// `createdAt` in seconds since 1970.
    package var createdSeconds: Int? {
        RFC3339.timestamp(createdAt).map { Int($0.microseconds / 1_000_000) }
    }

    /// `events 0 to 46119`, or that there are none.
    var events: String { nextSequence == 0 ? "no events" : "events 0 to \(nextSequence - 1)" }
}
