import Bytes
import Testing

@Suite struct OutputQueueTests {
    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    func `pieces of any size leave in their order, however they are cut`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var queue = OutputQueue()
        var (queued, sent) = ([UInt8](), [UInt8]())
        var step = 0
        while step < 40 || queue.count > 0 {
            step += 1
            if step < 40, random.below(2) == 0 {
                let length = [0, 50, OutputQueue.largeBytes - 1][random.below(3)] + random.below(3)
                let piece = [UInt8](repeating: UInt8(step), count: length)
                queued += piece
                if random.below(4) == 0 { queue.tail += piece } else { queue.append(piece) }
            } else {
                let piece = queue.first[queue.start...].prefix(
                    random.below([30, 200_000][random.below(2)]))
                sent += piece
                queue.removeFirst(piece.count, keptCapacity: 100)
            }
            #expect(queue.count == queued.count - sent.count && queue.heldBytes >= queue.count)
            #expect((queue.start < queue.first.count) == (queue.count > 0))
        }
        let isEqual = sent.span.equals(queued.span, in: sent.indices)
        #expect(isEqual && queue.heldBytes <= 100)
    }
}
