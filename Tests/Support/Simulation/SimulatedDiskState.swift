import BugZoo
import Bytes

/// The contents of a simulated disk: what is read, what is durable, and what the operation under
/// way would make durable.
struct SimulatedDiskState {
    fileprivate struct File {
        var cached: [UInt8]
        var durable: [UInt8]
        /// For each sector whether no sync has covered its cached bytes; behind the end: none.
        var unsynced: [Bool] = []
        /// The last change of size is not durable.
        var hasUnsyncedSize = false
        /// The smallest size since a size was durable: a cut is not undone by growing again.
        var smallestSize = Int.max
        /// Sectors that fail with EIO until they are overwritten whole or cut off.
        var badSectors: [Int] = []
    }

    /// What `settle` makes durable: exactly what the last operation answers for, and no more.
    private enum Pending {
        case directory(file: Int?)
        case sectors(file: Int, Range<Int>)
        case size(file: Int)
    }

    private var files: [Int: File] = [:] { didSet { countedBytes = nil } }
    private var nextFile = 0
    private var cachedNames: [String: Int] = [:] {
        didSet {
            sortedNames = nil
            countedBytes = nil
        }
    }
    private var sortedNames: [String]?
    private var countedBytes: Int?
    /// Files that lost their name since the directory was durable.
    private var unnamed: [Int] = []
    /// Changes of the directory that are not durable, in their order: the files that names stood for
    /// before each.
    private var unsyncedNames: [[(name: String, file: Int?)]] = []
    private var pending: [Pending] = []
    /// The same of operations that go on while others are done.
    private var postponed: [Pending] = []

    var names: [String] {
        mutating get {
            let names = sortedNames ?? cachedNames.keys.sorted()
            sortedNames = names
            return names
        }
    }
    /// Of all files that have a name.
    var byteCount: Int {
        mutating get {
            let count =
                countedBytes
                ?? cachedNames.values.reduce(0) { $0 + (files[$1]?.cached.count ?? 0) }
            countedBytes = count
            return count
        }
    }

    func cached(_ name: String) -> [UInt8]? { cachedNames[name].flatMap { files[$0]?.cached } }

    func durable(_ name: String) -> [UInt8]? {
        names(after: 0)[name].flatMap { files[$0]?.durable }
    }

    func number(of name: String) -> Int? { cachedNames[name] }

    func hasBadSector(_ name: String, in range: Range<Int>) -> Bool {
        guard !range.isEmpty, let number = cachedNames[name] else { return false }
        return files[number]?.badSectors.contains { Self.sectors(range).contains($0) } ?? false
    }

    mutating func addBadSector(_ sector: Int, to name: String) {
        change(name) { $0.badSectors.append(sector) }
    }

    // MARK: - Changes of the page cache

    mutating func create(_ name: String, byteCount: Int) {
        unsyncedNames.append([(name, cachedNames[name])])
        cachedNames[name] = nextFile
        files[nextFile] = File(
            cached: [UInt8](repeating: 0, count: byteCount), durable: [],
            hasUnsyncedSize: byteCount > 0)
        pending = [.size(file: nextFile), .directory(file: nextFile)]
        nextFile += 1
    }

    mutating func write(_ parts: [[UInt8]], to name: String, at offset: Int) {
        var bytes: [UInt8] = []
        for part in parts { bytes.append(contentsOf: part) }
        guard !bytes.isEmpty else { return }
        let end = offset + bytes.count
        let sectors = Self.sectors(offset..<end)
        change(name) { file in
            if file.cached.count < end {
                file.cached.append(
                    contentsOf: [UInt8](repeating: 0, count: end - file.cached.count))
                file.hasUnsyncedSize = true
            }
            file.cached.replaceSubrange(offset..<end, with: bytes)
            file.noteUnsynced(sectors)
            file.badSectors.removeAll { sectors.contains($0) }
        }
        pending = cachedNames[name].map { [.sectors(file: $0, sectors)] } ?? []
    }

    mutating func resize(_ name: String, byteCount: Int) {
        change(name) { file in
            let size = file.cached.count
            guard byteCount != size else { return }
            file.smallestSize = min(file.smallestSize, byteCount)
            if byteCount < size {
                file.cached.removeSubrange(byteCount...)
                file.badSectors.removeAll { $0 * SimulatedDisk.sectorSize >= byteCount }
            } else {
                file.cached.append(contentsOf: [UInt8](repeating: 0, count: byteCount - size))
            }
            file.hasUnsyncedSize = true
        }
        pending = cachedNames[name].map { [.size(file: $0)] } ?? []
    }

    mutating func rename(_ name: String, to newName: String) {
        unsyncedNames.append([(name, cachedNames[name]), (newName, cachedNames[newName])])
        if let replaced = cachedNames[newName] { unnamed.append(replaced) }
        cachedNames[newName] = cachedNames.removeValue(forKey: name)
        pending = [.directory(file: nil)]
    }

    mutating func remove(_ names: [String]) {
        for name in names {
            unsyncedNames.append([(name, cachedNames[name])])
            if let file = cachedNames.removeValue(forKey: name) { unnamed.append(file) }
        }
        pending = [.directory(file: nil)]
    }

    /// Changes nothing; what it answers for is all of these files.
    mutating func sync(_ names: [String]) {
        pending = []
        for number in names.compactMap({ cachedNames[$0] }) {
            pending.append(.size(file: number))
            guard let count = files[number]?.cached.count, count > 0 else { continue }
            pending.append(.sectors(file: number, Self.sectors(0..<count)))
        }
        pending.append(.directory(file: nil))
    }

    // MARK: - Durability

    /// The operation returned: what it promised is durable, which is nothing unless `isSynced`.
    mutating func settle(isSynced: Bool = true) {
        for step in pending where isSynced {
            switch step {
            case .directory(file: _):
                if PlantedBug.directoryNotSynced.isPlanted { continue }
                unsyncedNames = []
                for file in unnamed { files[file] = nil }
                unnamed = []
            case .size(let file):
                files[file]?.settleSize()
            case .sectors(let file, let sectors):
                if PlantedBug.writeNotSynced.isPlanted { continue }
                files[file]?.settle(sectors)
            }
        }
        pending = []
    }

    mutating func postpone() {
        postponed += pending
        pending = []
    }

    mutating func settlePostponed() {
        pending = postponed
        postponed = []
        settle()
    }

    /// Of what is not durable, any part stays.
    mutating func losePower(_ random: inout RandomSource) {
        if !unsyncedNames.isEmpty {
            let kept = random.below(unsyncedNames.count + 1)
            cachedNames = names(after: kept)
        }
        unsyncedNames = []
        unnamed = []
        let named = Set(cachedNames.values)
        for number in files.keys.sorted() {
            if named.contains(number) {
                files[number]?.losePower(&random)
            } else {
                files[number] = nil
            }
        }
        pending = []
        postponed = []
    }

    /// Changes bytes behind everybody's back, as read and as durable.
    mutating func damage(_ name: String, _ change: (inout [UInt8]) -> Void) {
        self.change(name) { file in
            change(&file.cached)
            file.durable = file.cached
        }
    }

    mutating func lose(_ name: String) {
        if let file = cachedNames.removeValue(forKey: name) { unnamed.append(file) }
        for change in unsyncedNames.indices {
            unsyncedNames[change] = unsyncedNames[change].map { earlier in
                (earlier.name, earlier.name == name ? nil : earlier.file)
            }
        }
    }

    /// The directory after as many of the changes that are not durable.
    private func names(after count: Int) -> [String: Int] {
        unsyncedNames[count...].reversed().joined().reduce(into: cachedNames) { names, earlier in
            names[earlier.name] = earlier.file
        }
    }

    mutating func replace(_ name: String, with bytes: [UInt8]) {
        if cachedNames[name] == nil {
            cachedNames[name] = nextFile
            nextFile += 1
        }
        guard let number = cachedNames[name] else { return }
        files[number] = File(cached: bytes, durable: bytes)
    }

    /// Checksums of names, sizes and contents, folded into one number.
    var durableFingerprint: UInt64 {
        var random = RandomSource(seed: 0)
        let names = names(after: 0)
        for name in names.keys.sorted() {
            guard let file = names[name].flatMap({ files[$0] }) else { continue }
            let nameChecksum = CRC32C.checksum(Array(name.utf8).span)
            let checksum = CRC32C.checksum(file.durable.span, continuing: nameChecksum)
            random = RandomSource(
                seed: random.next() ^ UInt64(checksum) << 32 ^ UInt64(file.durable.count))
        }
        return random.next()
    }

    private mutating func change(_ name: String, _ body: (inout File) -> Void) {
        guard let number = cachedNames[name], var file = files[number] else {
            preconditionFailure("no file \(name)")
        }
        files[number] = nil
        body(&file)
        files[number] = file
    }

    static func sectors(_ range: Range<Int>) -> Range<Int> {
        range.lowerBound / SimulatedDisk.sectorSize..<(range.upperBound - 1)
            / SimulatedDisk.sectorSize + 1
    }
}

fileprivate extension SimulatedDiskState.File {
    mutating func settleSize() {
        setDurableSize(min(smallestSize, durable.count))
        setDurableSize(cached.count)
        hasUnsyncedSize = false
        smallestSize = .max
    }

    /// Makes the sectors durable, and as much of the size as reaching them needs.
    mutating func settle(_ sectors: Range<Int>) {
        let end = min(cached.count, sectors.upperBound * SimulatedDisk.sectorSize)
        if durable.count < end { setDurableSize(end) }
        keep(sectors)
        for sector in sectors.clamped(to: unsynced.indices) { unsynced[sector] = false }
        if durable.count == cached.count { hasUnsyncedSize = false }
    }

    mutating func losePower(_ random: inout RandomSource) {
        if hasUnsyncedSize {
            let low = min(durable.count, cached.count)
            let high = max(durable.count, cached.count)
            switch random.below(4) {
            case 0: break
            case 1: settleSize()
            default:
                // A size that grows does so in steps; one that shrinks does at once.
                let middle = low + random.below(high - low + 1)
                setDurableSize(durable.count < cached.count ? middle : cached.count)
            }
        }
        // All, none, or each by chance, so that the extremes are not rare in long writes.
        let manner = random.below(6)
        for sector in unsynced.indices where unsynced[sector] {
            if manner == 0 || (manner > 1 && random.below(2) == 0) { keep(sector..<sector + 1) }
        }
        cached = durable
        unsynced = []
        hasUnsyncedSize = false
        smallestSize = .max
    }

    mutating func noteUnsynced(_ sectors: Range<Int>) {
        let missing = sectors.upperBound - unsynced.count
        if missing > 0 { unsynced.append(contentsOf: repeatElement(false, count: missing)) }
        for sector in sectors { unsynced[sector] = true }
    }

    /// Copies the sectors from the cache, as far as both sizes reach.
    private mutating func keep(_ sectors: Range<Int>) {
        let begin = sectors.lowerBound * SimulatedDisk.sectorSize
        let end = min(sectors.upperBound * SimulatedDisk.sectorSize, cached.count, durable.count)
        guard begin < end else { return }
        durable.replaceSubrange(begin..<end, with: cached[begin..<end])
    }

    private mutating func setDurableSize(_ size: Int) {
        if size < durable.count {
            durable.removeSubrange(size...)
        } else {
            durable.append(contentsOf: [UInt8](repeating: 0, count: size - durable.count))
        }
    }
}
