import Bytes
import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Tests of a node's responses to requests for its files.
struct FetchJobTests {
    private func answer(
        _ item: FetchItem, of node: ScriptedNode, _ catalogue: Catalogue
    ) throws -> Fetched {
        let job = FetchJob(
            destination: .peer(NodeID(2)), fetch: Fetch(id: 1, item: item),
            catalogue: catalogue,
            standing: LogStanding(term: Term(1), leads: true, last: .zero))
        var frame: [UInt8] = []
        let finding = job.run(ArchiveSource(disk: node.disk), into: &frame)
        let answer = try Fetched(Frame.headerByteCount..<frame.count, frame.span)
        #expect(finding == nil)
        return answer
    }

    /// Gives the node another newest state table, and returns the log that names it.
    private func replaceState(of node: ScriptedNode, with table: [UInt8]) -> Catalogue {
        let archive = node.replica.catalogue.archive
        node.disk.replace(FileName.state(archive.lastIndex), with: table)
        var manifest = Manifest(clusterID: archive.clusterID)
        var previous: SegmentDescriptor?
        for segment in archive.segments {
            let isLast = segment.lastIndex == archive.lastIndex
            manifest.append(
                SegmentDescriptor(
                    header: segment.header(after: previous), seal: segment.seal,
                    byteCount: segment.byteCount, digest: segment.digest,
                    stateTable: isLast
                        ? StateTableFile.digest(of: table, node.hash) : segment.stateTable),
                runs: previous == nil ? archive.termRuns : [])
            previous = segment
        }
        return Catalogue(archive: manifest)
    }

    @Test func `a state table that fits into no frame is not there for who wants it whole`() throws
    {
        let node = try ScriptedNode.withArchive()
        let seal = node.replica.catalogue.archive.lastIndex
        let table = [UInt8](repeating: 7, count: Frame.payloadBytes + 1)
        let log = replaceState(of: node, with: table)
        #expect(try answer(.stateTable(seal), of: node, log).outcome == .absent)
    }

    @Test func `a long state table comes whole in parts`() throws {
        let node = try ScriptedNode.withArchive()
        let seal = node.replica.catalogue.archive.lastIndex
        let table = (0..<(3 << 20)).map { UInt8(truncatingIfNeeded: $0 >> 12) }
        let log = replaceState(of: node, with: table)
        var gathered = GatheredFile()
        var count = 0
        while true {
            let part = try answer(
                .stateTablePart(seal, from: gathered.offset), of: node, log)
            count += 1
            let progress = gathered.take(part.bytes)
            guard progress == .more else {
                #expect(progress == .whole(table))
                break
            }
        }
        #expect(count == 48)
    }
}
