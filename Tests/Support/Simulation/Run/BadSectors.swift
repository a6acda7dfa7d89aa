import Bytes
import Records
import SegmentLog

// Sectors in the tail of a log that fail with EIO.

extension Simulation {
    /// Stops the node, and breaks a sector after its last entry. The node has to start without help.
    func breakUnusedSector(of node: SimulatedNode) {
        guard isMember(node), !node.isRotten, !node.isWiped else { return }
        crash(node, losingPower: random.chance(30))
        guard let found = try? LogDirectory.inspect(disk: node.disk), found.faulty == nil,
            found.cut == nil, found.catalogue.lastIndex > found.catalogue.archive.lastIndex,
            let last = found.catalogue.place(of: found.catalogue.lastIndex),
            let size = node.disk.contents(of: last.file)?.count
        else { return }
        // Only readable zeros after the last entry show that no acknowledged one follows.
        let first = last.end / SimulatedDisk.sectorSize + 1
        let count = size / SimulatedDisk.sectorSize - first
        guard count > 0 else { return }
        statistics.diskFaultCount += 1
        breakSector(first + random.below(count), of: last.file, on: node, .unusedSectorUnreadable)
    }

    /// Breaks the sector at `offset` of an entry's file. False if it holds the genesis, which no peer repairs.
    func breakUsedSector(
        at offset: Int, of file: String, on node: SimulatedNode, _ catalogue: Catalogue
    ) -> Bool {
        let sector = offset / SimulatedDisk.sectorSize
        if let genesis = catalogue.place(of: LogIndex(1)), genesis.file == file,
            sector * SimulatedDisk.sectorSize < genesis.end
        {
            return false
        }
        breakSector(sector, of: file, on: node, .usedSectorUnreadable)
        return true
    }

    /// Counts the case only if a start's inspection meets the error.
    private func breakSector(
        _ sector: Int, of file: String, on node: SimulatedNode, _ coverage: CoverageCase
    ) {
        node.disk.breakSector(sector, of: file)
        note("node \(node.id): sector \(sector) of \(file) is unreadable")
        let before = node.disk.files.failedReadCount
        _ = try? LogDirectory.inspect(disk: node.disk)
        if node.disk.files.failedReadCount > before { statistics.cover(coverage) }
    }
}
