import Bytes

// Invariants:
// - a histogram's layout follows from its number of durations alone: a list up to `listLimit`, pages above
// - two durations in one bin differ by less than 1/128 of the shorter one

/// The duration histograms of many groups in one buffer, so that a group needs no allocation of its own.
///
/// Each power of two is divided into 128 bins. A *list* is a chain of blocks, newest first, each with a
/// link (4 bytes) and up to 14 bins (2 each). A larger histogram has a directory of *pages*; a page has
/// the counters (4 each) of one power of two, and is allocated with its first duration.
struct DurationHistograms: Sendable {
    /// An offset into the buffer in blocks. 0 is none.
    typealias Handle = UInt32

    /// Durations of a list. With one more it becomes pages.
    static let listLimit: Int = 504
    private static let blockBytes: Int = 32
    private static let binsPerBlock: Int = 14
    private static let binsPerPage: Int = 128
    private static let pageBytes: Int = 512
    private static let pageCount: Int = 58
    private static let directoryBytes: Int = 256

    private var buffer: [UInt8] = .init(repeating: 0, count: blockBytes)

    var heldBytes: Int { buffer.capacity }

    // MARK: Bins

    @inline(__always)
    static func bin(of microseconds: UInt64) -> Int {
        let shift: Int = 56 &- (microseconds | 128).leadingZeroBitCount
        return shift &* binsPerPage &+ Int(truncatingIfNeeded: microseconds &>> UInt64(shift))
    }

    /// The duration in the bin with the most trailing decimal zeros. Most runs are timed in whole
    /// seconds or milliseconds, and while a bin is narrower than those, this is their exact duration.
    static func microseconds(in bin: Int) -> UInt64 {
        let shift: Int = max(bin / binsPerPage - 1, 0)
        let low: UInt64 = UInt64(bin - shift * binsPerPage) << shift
        var roundest: UInt64 = low + ((1 << shift) - 1)
        var step: UInt64 = 1
        while step <= roundest / 10, roundest - roundest % (step * 10) >= low {
            step *= 10
            roundest -= roundest % step
        }
        return roundest
    }

    // MARK: Adding

    /// Adds a duration to a histogram that has `count` of them.
    @inline(__always)
    mutating func add(bin: Int, to handle: inout Handle, count: Int) {
        guard count < Self.listLimit else {
            if count == Self.listLimit { handle = makePages(fromList: handle, count: count) }
            return increment(bin, in: handle)
        }
        let index: Int = count % Self.binsPerBlock
        if index == 0 { handle = prependBlock(to: handle) }
        buffer.put(littleEndian: UInt16(truncatingIfNeeded: bin), at: start(handle) + 4 + 2 * index)
    }

    /// Adds runs from `first` on to the sums of their groups, until one needs more of the buffer or
    /// 256 are done. Returns the index of the next one.
    mutating func addWhileRoom(
        _ runs: Span<CountedRun>, from first: Int, groups: Span<Int>, to table: inout [RunSum]
    ) -> Int {
        var sums: MutableSpan<RunSum> = table.mutableSpan
        var bytes: MutableSpan<UInt8> = buffer.mutableSpan
        var raw: MutableRawSpan = unsafe bytes.mutableBytes
        var counters: InlineArray<256, Int> = InlineArray(repeating: 0)
        var (index, counterCount): (Int, Int) = (first, 0)
        let end: Int = min(runs.count, first + counters.count)
        while index < end {
            let (run, group): (CountedRun, Int) = (runs[index], groups[index])
            if run.duration != CountedRun.running {
                let bin: Int = Self.bin(of: run.duration)
                let start: Int = Int(sums[group].histogram) &* Self.blockBytes
                let count = Int(sums[group].finished)
                if count > Self.listLimit {
                    let page: Handle = unsafe raw.unsafeLoadUnaligned(
                        fromByteOffset: start &+ 4 &* (bin &>> 7), as: Handle.self
                    ).littleEndian
                    guard page != 0 else { break }
                    counters[counterCount] = Int(page) &* Self.blockBytes &+ (bin & 127) &* 4
                    counterCount &+= 1
                } else {
                    // The limit is a whole number of blocks, so a full list ends here too.
                    let place: Int = count % Self.binsPerBlock
                    guard place != 0 else { break }
                    raw.storeBytes(
                        of: UInt16(truncatingIfNeeded: bin).littleEndian,
                        toByteOffset: start &+ 4 &+ 2 &* place, as: UInt16.self)
                }
            }
            sums[group].add(run)
            index &+= 1
        }
        // Most counters miss the cache. In a loop of their own the misses overlap.
        for place in 0..<counterCount {
            let offset: Int = counters[place]
            let counter: UInt32 = unsafe raw.unsafeLoadUnaligned(
                fromByteOffset: offset, as: UInt32.self)
            raw.storeBytes(
                of: (counter.littleEndian &+ 1).littleEndian, toByteOffset: offset, as: UInt32.self)
        }
        return index
    }

    @inline(__always)
    private mutating func increment(_ bin: Int, in directory: Handle) {
        let offset: Int = ensurePage(bin &>> 7, in: directory) &+ (bin & 127) &* 4
        let counter: UInt32 = buffer.span.littleEndian(at: offset)
        buffer.put(littleEndian: counter &+ 1, at: offset)
    }

    /// The page's offset in the buffer.
    @inline(__always)
    private mutating func ensurePage(_ number: Int, in directory: Handle) -> Int {
        let known: Handle = page(number, in: directory)
        guard known == 0 else { return start(known) }
        let added: Handle = allocate(Self.pageBytes)
        buffer.put(littleEndian: added, at: start(directory) + 4 * number)
        return start(added)
    }

    @inline(__always)
    private func page(_ number: Int, in directory: Handle) -> Handle {
        buffer.span.littleEndian(at: start(directory) &+ 4 &* number)
    }

    @inline(__always)
    private func start(_ handle: Handle) -> Int { Int(handle) &* Self.blockBytes }

    private mutating func prependBlock(to list: Handle) -> Handle {
        let block: Handle = allocate(Self.blockBytes)
        buffer.put(littleEndian: list, at: start(block))
        return block
    }

    @inline(never)
    private mutating func makePages(fromList list: Handle, count: Int) -> Handle {
        let directory: Handle = allocate(Self.directoryBytes)
        for bin in bins(inList: list, count: count) { increment(Int(bin), in: directory) }
        return directory
    }

    @inline(never)
    private mutating func allocate(_ byteCount: Int) -> Handle {
        let handle = Handle(buffer.count / Self.blockBytes)
        buffer.append(contentsOf: repeatElement(0, count: byteCount))
        return handle
    }

    // MARK: Reading

    /// The bin of the `rank`th shortest of `count` durations, from 1.
    func bin(atRank rank: Int, in handle: Handle, count: Int) -> Int {
        guard count > Self.listLimit else {
            return Int(bins(inList: handle, count: count).sorted()[rank - 1])
        }
        var remaining: Int = rank
        for number in 0..<Self.pageCount where page(number, in: handle) != 0 {
            let offset: Int = start(page(number, in: handle))
            for index in 0..<Self.binsPerPage {
                remaining -= Int(buffer.span.littleEndian(UInt32.self, at: offset + 4 * index))
                if remaining <= 0 { return number * Self.binsPerPage + index }
            }
        }
        return Self.pageCount * Self.binsPerPage - 1
    }

    private func bins(inList list: Handle, count: Int) -> [UInt16] {
        var bins: [UInt16] = []
        bins.reserveCapacity(count)
        forEachBlock(inList: list, count: count) { range in
            for offset in stride(from: range.lowerBound, to: range.upperBound, by: 2) {
                bins.append(buffer.span.littleEndian(at: offset))
            }
        }
        return bins
    }

    /// Calls `body` with the bytes of each block's bins.
    private func forEachBlock(inList list: Handle, count: Int, _ body: (Range<Int>) -> Void) {
        var (block, remaining): (Handle, Int) = (list, count)
        while remaining > 0 {
            let used: Int = (remaining - 1) % Self.binsPerBlock + 1
            body(start(block) + 4..<start(block) + 4 + 2 * used)
            remaining -= used
            block = buffer.span.littleEndian(at: start(block))
        }
    }

    // MARK: On the wire

    /// A list is written as its bins. Pages are written whole, after a mask (8) of those that exist.
    func append(_ handle: Handle, count: Int, to bytes: inout [UInt8]) {
        guard count > Self.listLimit else {
            return forEachBlock(inList: handle, count: count) {
                bytes.append(buffer.span.extracting($0))
            }
        }
        let maskOffset: Int = bytes.count
        var mask: UInt64 = 0
        bytes.append(littleEndian: mask)
        for number in 0..<Self.pageCount where page(number, in: handle) != 0 {
            let offset: Int = start(page(number, in: handle))
            bytes.append(buffer.span.extracting(offset..<offset + Self.pageBytes))
            mask |= 1 << number
        }
        bytes.put(littleEndian: mask, at: maskOffset)
    }

    /// Passes over an encoded histogram of `count` durations.
    static func skip(count: Int, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>)
        throws(ByteDefect)
    {
        let byteCount: Int =
            count > listLimit
            ? try cursor.integer(bytes, as: UInt64.self).nonzeroBitCount * pageBytes : 2 * count
        _ = try cursor.take(byteCount)
    }

    /// Adds an encoded histogram of `added` durations to one that has `count`.
    mutating func merge(
        _ added: Int, into handle: inout Handle, count: Int, _ cursor: inout ByteCursor,
        _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard added > Self.listLimit else {
            let first: Int = try cursor.take(2 * added).lowerBound
            for index in 0..<added {
                let bin = Int(bytes.littleEndian(UInt16.self, at: first + 2 * index))
                guard bin < Self.pageCount * Self.binsPerPage else {
                    throw ByteDefect(offset: first + 2 * index)
                }
                add(bin: bin, to: &handle, count: count + index)
            }
            return
        }
        let mask: UInt64 = try cursor.integer(bytes)
        guard mask >> Self.pageCount == 0 else { throw ByteDefect(offset: cursor.offset - 8) }
        if count <= Self.listLimit { handle = makePages(fromList: handle, count: count) }
        var found: UInt64 = 0
        for number in 0..<Self.pageCount where mask >> number & 1 == 1 {
            let source: Int = try cursor.take(Self.pageBytes).lowerBound
            let target: Int = ensurePage(number, in: handle)
            found &+= add(page: bytes.extracting(source..<source + Self.pageBytes), at: target)
        }
        guard found == UInt64(added) else { throw ByteDefect(offset: cursor.offset) }
    }

    /// Adds a page's counters to those at `offset`, and returns their sum.
    private mutating func add(page: Span<UInt8>, at offset: Int) -> UInt64 {
        precondition(offset >= 0 && offset <= buffer.count - Self.pageBytes, "no page at \(offset)")
        var bytes: MutableSpan<UInt8> = buffer.mutableSpan
        var raw: MutableRawSpan = unsafe bytes.mutableBytes
        var sum: UInt64 = 0
        // Two counters at a time: their sums fit 32 bits, so nothing carries over.
        for index in 0..<Self.pageBytes / 8 {
            let pair: UInt64 = page.littleEndian(at: 8 &* index)
            let target: Int = offset &+ 8 &* index
            let known: UInt64 = unsafe raw.unsafeLoadUnaligned(
                fromUncheckedByteOffset: target, as: UInt64.self)
            unsafe raw.storeBytes(
                of: (known.littleEndian &+ pair).littleEndian, toUncheckedByteOffset: target,
                as: UInt64.self)
            sum &+= (pair >> 32) &+ (pair & 0xFFFF_FFFF)
        }
        return sum
    }
}
