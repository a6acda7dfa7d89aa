import CommandLine
import EventFiles
import HTTPWire
import JSON
import Linux

/// The place to go on from, kept in a file from run to run.
struct AppendCheckpoint {
    static let limit = 64 * 1_024
    /// Least time between two writes: the events of the last moment are sent again, which is safe.
    static let intervalNanoseconds: UInt64 = 200_000_000

    /// The import position that the checkpoint file stores.
    struct Place: Equatable {
        var nextLine: UInt64 = 1
        /// nil in checkpoints of release 0.1, which know the file by its name alone.
        var file: FilePlace? = FilePlace()
        /// The log that has the events before this place; nil in checkpoints up to release 0.2.
        var log: LogName?
        /// `ImportFlags.checksum` of the run that wrote it; nil in checkpoints up to release 0.2.
        var flags: UInt32?
    }

    let path: String
    /// The file's name, for people and for release 0.1.
    let input: String
    /// `ImportFlags.checksum` of this run.
    let flags: UInt32
    private var written: Place?
    private var writtenAt: UInt64 = 0

    init(path: String, input: String, flags: UInt32) {
        self.path = path
        self.flags = flags
        self.input = input
    }

    /// The place that the file names; nil when there is no file yet.
    mutating func read() throws -> Place? {
        guard SmallFile.exists(path) else { return nil }
        let bytes = try SmallFile.read(path, limit: Self.limit)
        written = try Self.place(bytes, path: path, input: input)
        return written
    }

    /// False if the gateway serves another log than `saved` is for. `consequence` ends that warning.
    ///
    /// It asks even if the file has no new events. Without a response the client keeps the saved
    /// log, so that another one refuses its events.
    func validate(_ saved: Place, with client: HTTPClient, consequence: String) -> Bool {
        guard written != nil else { return true }
        client.log = saved.log
        defer { client.drop() }
        let head: HTTPResponseHead? = try? client.send(HTTPRequest(target: "/v1/self"))
        guard let log = saved.log else { return true }
        if let head, head.status == 409, let other = LogName(head), other != log {
            client.log = nil
            warn(
                "is for the log \(log), but the gateway serves \(other): the cluster was restored, "
                    + "or this is a different cluster. \(consequence)")
            return false
        }
        if head?.status != 200 {
            warn("could not be compared with the gateway's log")
        }
        return true
    }

    private func warn(_ text: String) {
        StandardStream.error.write(Printable.text("the checkpoint \(path) \(text)") + "\n")
    }

    /// Keeps `place`, unless it was done a moment ago. Durable on return when `isLast`.
    mutating func write(_ place: Place, now: UInt64, isLast: Bool) throws(SystemError) {
        guard place != written else { return }
        guard isLast || now >= writtenAt + Self.intervalNanoseconds else { return }
        try SmallFile.writeDurably(path, Self.text(place, input: input))
        written = place
        writtenAt = now
    }

    static func text(_ place: Place, input: String) -> [UInt8] {
        JSONObject([
            "input": input, "next_line": place.nextLine, "text_bytes": place.file?.offset,
            "text_crc32c": place.file?.checksum, "log": place.log?.description,
            "flags_crc32c": place.flags,
        ]).jsonLine
    }

    static func place(
        _ bytes: [UInt8], path: String, input: String
    ) throws(CommandFailure) -> Place {
        var document = JSONDocument()
        let isJSON = (try? document.parse(bytes.span)) != nil
        func number(_ name: StaticString) -> UInt64? {
            document.member(name, of: document.root, in: bytes.span)
                .flatMap { document.integer($0, from: bytes.span) }
                .flatMap(UInt64.init(exactly:))
        }
        guard isJSON, let line = number("next_line"), line >= 1,
            let name = document.member("input", of: document.root, in: bytes.span),
            let origin = document.string(name, from: bytes.span)
        else { throw CommandFailure(.local, "\(path) is not a checkpoint file") }
        var log: LogName?
        if let node = document.member("log", of: document.root, in: bytes.span) {
            log = document.string(node, from: bytes.span).flatMap { LogName($0) }
            guard log != nil else {
                throw CommandFailure(.local, "\(path) is not a checkpoint file")
            }
        }
        if let offset = number("text_bytes"),
            let checksum = number("text_crc32c").flatMap(UInt32.init(exactly:))
        {
            return Place(
                nextLine: line, file: FilePlace(offset: offset, checksum: checksum), log: log,
                flags: number("flags_crc32c").flatMap(UInt32.init(exactly:)))
        }
        guard origin == input else {
            throw CommandFailure(.local, "\(path) is the checkpoint of \(origin), not of \(input)")
        }
        return Place(nextLine: line, file: nil, log: log)
    }
}
