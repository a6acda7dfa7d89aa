import Bytes
import Records
import Testing

@testable import PeerWire

/// Files, and the directory, that are longer than a frame.
struct FilePartTests {
    private func part(_ digest: UInt8, of byteCount: UInt64, _ bytes: [UInt8]) -> [UInt8] {
        Sample.written {
            FilePart(
                digest: Digest([UInt8](repeating: digest, count: Digest.byteCount)),
                byteCount: byteCount, bytes: bytes
            ).append(to: &$0)
        }
    }

    @Test func `questions for parts have their bytes`() throws {
        let questions: [(FetchItem, [UInt8])] = [
            (
                .frame(SegmentName(firstIndex: LogIndex(3), generation: 6), number: 5),
                [51, 3, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 5, 0, 0, 0]
            ),
            (
                .manifestPart(from: 0x5_0000_0006),
                [7, 0, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 5, 0, 0, 0]
            ),
            (
                .stateTablePart(LogIndex(3), from: 0x5_0000_0006),
                [8, 3, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 5, 0, 0, 0]
            ),
        ]
        for (item, bytes) in questions {
            let payload = Sample.written { Fetch(id: 1, item: item).append(to: &$0) }
            #expect(payload == [1, 0, 0, 0, 0, 0, 0, 0] + bytes)
            #expect(try Fetch(0..<payload.count, payload.span).item == item)
        }
    }

    @Test func `an empty file is whole at once`() {
        var gathered = GatheredFile()
        #expect(gathered.take(part(1, of: 0, [])) == .whole([]))
    }

    @Test func `what cannot be a part of the file is wrong, and the next one begins anew`() {
        let wrong = [
            part(1, of: 4, []), part(1, of: 4, [3, 4, 5]), part(1, of: 1, [3]), [1, 2, 3],
        ]
        for answer in wrong {
            var gathered = GatheredFile()
            #expect(gathered.take(part(1, of: 4, [1, 2])) == .more)
            #expect(gathered.offset == 2)
            #expect(gathered.take(answer) == .wrong)
        }
    }

    @Test func `a directory that is longer than a frame comes in several`() throws {
        for (count, kinds): (Int, [FrameKind]) in [
            (0, [.directory]), (5, [.directory]), (6, [.directoryPart, .directory]),
            (11, [.directoryPart, .directoryPart, .directory]),
        ] {
            let directory = (0..<count).map { UInt8($0) }
            var buffer = FrameBuffer()
            DirectoryFrames.append(directory, to: &buffer.bytes, partBytes: 5)
            var found: [FrameKind] = []
            var bytes: [UInt8] = []
            while let (kind, payload) = try buffer.next() {
                found.append(kind)
                bytes += buffer.bytes[payload]
            }
            #expect(found == kinds && bytes == directory)
        }
    }
}
