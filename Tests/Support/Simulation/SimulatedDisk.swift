package import Bytes
package import SegmentLog

/// Simulated files under the same compression as real ones. `SimulatedFiles` describes the members.
///
/// Faults act on the stored bytes, and checks see the uncompressed ones.
package typealias SimulatedDisk = CompressedDisk<SimulatedFiles>

extension CompressedDisk where Files == SimulatedFiles {
    package typealias Fault = SimulatedFiles.Fault

    package static var sectorSize: Int { SimulatedFiles.sectorSize }
    package static var crashedCode: Int32 { SimulatedFiles.crashedCode }

    package convenience init(capacity: Int? = nil) { self.init(SimulatedFiles(capacity: capacity)) }

    package convenience init(copying other: SimulatedDisk) {
        self.init(SimulatedFiles(copying: other.files))
    }

    // MARK: - Faults

    package var capacity: Int? {
        get { files.capacity }
        set { files.capacity = newValue }
    }

    package var unreadableFile: String? {
        get { files.unreadableFile }
        set { uncached.unreadableFile = newValue }
    }

    package func plan(_ kind: Fault, at operation: Int) { files.plan(kind, at: operation) }
    package func failNext(_ kind: Fault) { files.failNext(kind) }
    package func postponeNext() { files.postponeNext() }
    package func settlePostponed() { files.settlePostponed() }
    package func restart() { uncached.restart() }

    package func restartAfterPowerLoss(_ random: inout RandomSource) {
        uncached.restartAfterPowerLoss(&random)
    }

    package func flipBit(_ bit: Int, of name: String) { uncached.flipBit(bit, of: name) }
    package func zeroSector(_ sector: Int, of name: String) {
        uncached.zeroSector(sector, of: name)
    }

    package func breakSector(_ sector: Int, of name: String) {
        uncached.breakSector(sector, of: name)
    }

    package func overwrite(_ bytes: [UInt8], of name: String, at offset: Int) {
        uncached.overwrite(bytes, of: name, at: offset)
    }

    package func lose(_ name: String) { uncached.lose(name) }
    package func rollBack(to earlier: SimulatedDisk) { uncached.rollBack(to: earlier.files) }
    package func replace(_ name: String, with bytes: [UInt8]) {
        uncached.replace(name, with: bytes)
    }

    /// The files, for a change that no cache may hide.
    private var uncached: SimulatedFiles {
        clearCache()
        return files
    }

    // MARK: - For checks

    package var readCounts: [String: Int]? {
        get { files.readCounts }
        set { files.readCounts = newValue }
    }

    package var operationCount: Int { files.operationCount }
    package var hasCrashed: Bool { files.hasCrashed }
    package var interrupted: String { files.interrupted }
    package var usedByteCount: Int { files.usedByteCount }
    package var names: [String] { files.names }
    package var durableFingerprint: UInt64 { files.durableFingerprint }

    package func number(of name: String) -> Int? { files.number(of: name) }

    /// Uncompressed, under whatever name: a search for erased bytes must also see temporary files.
    package func contents(of name: String) -> [UInt8]? {
        files.contents(of: name).map(Self.uncompressed)
    }

    func durableContents(of name: String) -> [UInt8]? {
        files.durableContents(of: name).map(Self.uncompressed)
    }

    private static func uncompressed(_ stored: [UInt8]) -> [UInt8] {
        let magic: [UInt8] = Array("DAYBKSEG".utf8) + [0, 1, 0, 0]
        guard stored.starts(with: magic) || stored.suffix(64).starts(with: magic) else {
            return stored
        }
        let name: String = "1.segment"
        let disk = SimulatedDisk()
        disk.files.replace(name, with: stored)
        return (try? disk.read(name, at: 0, count: Int(UInt32.max))) ?? stored
    }
}
