import Testing

@testable import ClusterClient

struct BulkWindowTests {
    /// The sizes of windows over a line with a latency of 100 ms.
    private func sizes(_ window: inout BulkWindow, bytesPerSecond: Int, count: Int) -> [Int] {
        (0..<count).map { _ in
            let nanoseconds = 100_000_000 + window.bytes * 1_000_000_000 / bytesPerSecond
            window.completed(byteCount: window.bytes, nanoseconds: UInt64(nanoseconds))
            return window.bytes
        }
    }

    @Test func `on a fast line the window doubles up to its limit`() {
        var window = BulkWindow()
        let found = sizes(&window, bytesPerSecond: 100_000_000, count: 6)
        #expect(found == [64, 128, 256, 512, 768, 768].map { $0 * 1_024 })
    }

    @Test func `one slow window brings it down to what takes a second`() {
        var window = BulkWindow()
        _ = sizes(&window, bytesPerSecond: 100_000_000, count: 6)
        let found = sizes(&window, bytesPerSecond: 125_000, count: 10)
        #expect(found.allSatisfy { (110_000...125_000).contains($0) })
        #expect(sizes(&window, bytesPerSecond: 1_000, count: 1) == [BulkWindow.minBytes])
    }

    @Test func `small quick requests leave it as it is`() {
        var window = BulkWindow()
        _ = sizes(&window, bytesPerSecond: 100_000_000, count: 1)
        for _ in 0..<10 { window.completed(byteCount: 500, nanoseconds: 0) }
        #expect(window.bytes == 64 * 1_024)
    }
}
