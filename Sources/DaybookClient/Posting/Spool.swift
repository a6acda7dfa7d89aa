import Foundation

/// The folder in which events wait. The Python library uses the same format, even at the same time:
///
/// - `spool.json` has the format's version, the URLs that the events are meant for, and whether Daybook
///   has answered there. It also has the application of each token that has posted, by its public id.
/// - A waiting file is the NDJSON of one request. It appears whole and synced, under `write.lock`.
/// - The one sender holds `send.lock`, and moves events that are refused for good to `refused/`.
///
/// Its methods block, so tasks call them through ``perform(_:)``.
struct Spool: Sendable {
    /// A waiting file, named `STAMP-BYTES-ID.ndjson`. Stamps have 20 digits, and rise.
    struct File: Equatable {
        let stamp: UInt64
        let bytes: Int
        /// The id of the token whose client wrote the file. It is empty if the token was malformed.
        var writer: String = ""

        var name: String {
            "\(String(stamp).zeroPadded(to: 20))-\(bytes)\(writer.isEmpty ? "" : "-")\(writer).ndjson"
        }
    }

    private struct Label: Codable, Equatable {
        let version: Int
        let urls: [String]?
        var answered: Bool?
        var applications: [String: String]?
    }

    /// With this many waiting files, posts throw.
    private static let fileLimit: Int = 100_000

    let folder: String
    let tokenID: String
    private let urls: [String]
    private let byteLimit: Int
    private let queue: DispatchQueue = .init(label: "daybook.spool")

    init(_ path: String, _ settings: Settings, byteLimit: Int) throws {
        guard !path.isEmpty else { throw DaybookError(.configuration, "the spool's path is empty") }
        folder = URL(filePath: NSString(string: path).expandingTildeInPath).path
        urls = settings.urls
        let id = settings.token.prefixMatch(of: #/dbk_[a-z]+_([0-9a-f]{16})_/#)?.1
        tokenID = String(id ?? "")
        self.byteLimit = byteLimit
        _ = try translatingErrors { _ in
            try makeFolder(folder)
            try makePrivate()
            return try applications()
        }
    }

    func perform<Value: Sendable>(_ work: @escaping @Sendable (Spool) throws -> Value) async throws
        -> Value
    {
        try await withCheckedThrowingContinuation { caller in
            queue.async { caller.resume(with: Result { try translatingErrors(work) }) }
        }
    }

    /// Whether no file waits, apart from those of `writers`.
    func isEmpty(ignoring writers: Set<String>) throws -> Bool {
        try names().lazy.compactMap(File.init(name:)).allSatisfy { writers.contains($0.writer) }
    }

    /// The waiting files, oldest first. Throws if they are meant for another cluster.
    func claimWaiting() throws -> [File] {
        try whileWriting { files, _ in files }.sorted { $0.stamp < $1.stamp }
    }

    /// The known application of each token id. `own` is first stored as that of this client's token.
    func applications(storing own: String? = nil) throws -> [String: String] {
        try whileWriting(storing: own) { _, applications in applications }
    }

    /// Notes that Daybook has answered. Until then, other URLs may replace this client's.
    func bind() throws { try whileWriting(answered: true) { _, _ in } }

    /// Returns when the file is durable. It first notes what this client knows, because another
    /// client may have claimed the folder while it was empty.
    func append(_ body: [UInt8], answered: Bool, application: String?) throws {
        try whileWriting(storing: application, answered: answered) { files, _ in
            let bytes = files.reduce(body.count) { $0 + $1.bytes }
            guard files.count < Self.fileLimit, bytes <= byteLimit else {
                let limits = "\(byteLimit) bytes and \(Self.fileLimit) files"
                throw DaybookError(.spool, "the spool \(folder) is full: its limit is \(limits)")
            }
            let now = UInt64(max(0, Date().timeIntervalSince1970 * 1e9))
            let stamp = files.reduce(now) { max($0, $1.stamp + 1) }
            let file = File(stamp: stamp, bytes: body.count, writer: tokenID)
            try write(body, to: file.name, in: folder)
        }
    }

    /// The sender's lock, which lasts until it is closed; nil if somebody else has it.
    func lockForSending() throws -> FileHandle? { try lock("send.lock", LOCK_EX | LOCK_NB) }

    func lines(of file: File) throws -> [[UInt8]] {
        let bytes = [UInt8](try Data(contentsOf: URL(filePath: "\(folder)/\(file.name)")))
        return bytes.split(separator: 0x0A).map(Array.init)
    }

    /// Removes a file that was sent, once its refused events and the server's responses are durable.
    func remove(_ file: File, keeping refusals: [(line: [UInt8], error: DaybookError)]) throws {
        if !refusals.isEmpty {
            let refused = "\(folder)/refused"
            try makeFolder(refused)
            let responses = refusals.flatMap { Array("\($0.error.response ?? .null)\n".utf8) }
            try write(responses, to: file.name.replacing(".ndjson", with: ".errors"), in: refused)
            try write(refusals.flatMap { $0.line + [0x0A] }, to: file.name, in: refused)
        }
        try FileManager.default.removeItem(atPath: "\(folder)/\(file.name)")
    }

    /// Calls `work` with the waiting files, while the folder is locked and names this cluster.
    private func whileWriting<Value>(
        storing application: String? = nil, answered: Bool = false,
        _ work: ([File], [String: String]) throws -> Value
    ) throws -> Value {
        let lock = try lock("write.lock", LOCK_EX)
        defer { try? lock?.close() }
        let files = try names().compactMap(File.init(name:))
        let path = "\(folder)/spool.json"
        var own = Label(version: 1, urls: urls)
        var label: Label?
        if FileManager.default.fileExists(atPath: path) {
            label = try JSONDecoder().decode(
                Label.self, from: Data(contentsOf: URL(filePath: path)))
        }
        if let label, label.version != own.version {
            let advice = "upgrade this library, or use another folder"
            throw DaybookError(
                .spool, "the spool \(folder) has version \(label.version): \(advice)")
        }
        let bound = label?.answered == true ? label?.urls ?? [] : []
        let isOther = Set(bound).isDisjoint(with: urls)
        if isOther, !bound.isEmpty, !files.isEmpty {
            throw DaybookError(
                .spool,
                "events in \(folder) wait for \(bound.joined(separator: ", ")). To send them, use that "
                    + "address, or delete spool.json there if the cluster has moved. Another cluster "
                    + "needs another folder")
        }
        own.answered = answered || !isOther
        var applications = label?.applications ?? [:]
        if let application { applications[tokenID] = application }
        own.applications = applications
        if label != own {
            try write(JSONValue(encoding: own).bytes, to: "spool.json", in: folder)
        }
        return try work(files, applications)
    }

    private func translatingErrors<Value>(_ work: (Spool) throws -> Value) throws -> Value {
        do {
            return try work(self)
        } catch let error where !(error is DaybookError) {
            throw DaybookError(
                .spool, "cannot use the spool \(folder): \(error.localizedDescription)")
        }
    }

    // The file system.

    private func names() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder)
    }

    private func makeFolder(_ path: String) throws {
        guard !FileManager.default.fileExists(atPath: path) else { return }
        let parent = URL(filePath: path).deletingLastPathComponent().path
        try makeFolder(parent)
        guard unsafe mkdir(path, 0o700) == 0 || errno == EEXIST else {
            throw failure("create", path)
        }
        try sync(openFile(parent, O_RDONLY))
    }

    /// Sets the folder's mode, unless it serves another purpose or another user.
    private func makePrivate() throws {
        let files = FileManager.default
        let names = try files.contentsOfDirectory(atPath: folder).filter { File(name: $0) == nil }
        let own: Set = ["write.lock", "send.lock", "writing.tmp", "refused", "lost+found"]
        let owner = try files.attributesOfItem(atPath: folder + "/.")[.ownerAccountID] as? UInt
        guard names.contains("spool.json") || own.isSuperset(of: names), owner == UInt(geteuid())
        else {
            let advice = "give the spool a folder of its own"
            throw DaybookError(.spool, "\(folder) has other files or another owner: \(advice)")
        }
        guard unsafe chmod(folder, 0o700) == 0 else { throw failure("protect", folder) }
    }

    private func write(_ content: [UInt8], to name: String, in folder: String) throws {
        let temporary = "\(folder)/writing.tmp"
        let file = try openFile(temporary, O_WRONLY | O_CREAT | O_TRUNC)
        try file.write(contentsOf: content)
        try sync(file)
        guard unsafe rename(temporary, "\(folder)/\(name)") == 0 else {
            throw failure("rename", temporary)
        }
        try sync(openFile(folder, O_RDONLY))
    }

    private func lock(_ name: String, _ operation: Int32) throws -> FileHandle? {
        let file = try openFile("\(folder)/\(name)", O_RDWR | O_CREAT)
        while flock(file.fileDescriptor, operation) != 0 {
            if errno == EWOULDBLOCK { return nil }
            guard errno == EINTR else { throw failure("lock", "\(folder)/\(name)") }
        }
        return file
    }

    private func openFile(_ path: String, _ flags: Int32) throws -> FileHandle {
        let descriptor = unsafe open(path, flags | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("open", path) }
        return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    }

    private func sync(_ file: FileHandle) throws {
        defer { try? file.close() }
        #if os(Linux)
            let result = fsync(file.fileDescriptor)
        #else
            let result = fcntl(file.fileDescriptor, F_FULLFSYNC)
        #endif
        guard result == 0 else { throw failure("sync", folder) }
    }

    private func failure(_ action: String, _ path: String) -> DaybookError {
        let cause = unsafe String(cString: strerror(errno))
        return DaybookError(.spool, "cannot \(action) \(path): \(cause)")
    }
}

extension Spool.File {
    /// nil for any other name than that of a waiting file.
    init?(name: String) {
        guard name.hasSuffix(".ndjson") else { return nil }
        let parts = name.utf8.dropLast(".ndjson".utf8.count)
            .split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false).map(
                Substring.init)
        let writer = parts.count == 3 ? parts[2] : ""
        // A number with a sign or an extra zero would not give the same name again.
        guard parts.count == 2 || writer.utf8.count == 16 && UInt64(writer, radix: 16) != nil,
            parts[0].utf8.count == 20, parts[0].first != "+", let stamp = UInt64(parts[0]),
            stamp < .max,
            let bytes = UInt32(parts[1]), parts[1] == String(bytes)
        else { return nil }
        self.init(stamp: stamp, bytes: Int(bytes), writer: String(writer))
    }
}
