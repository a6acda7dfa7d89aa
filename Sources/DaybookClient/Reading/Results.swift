/// The elements of a read, which are fetched as a loop asks for them. Memory stays bounded however
/// slow the loop is. Each loop starts the read anew, and leaving it ends the read.
public struct Results<Element: Sendable>: AsyncSequence, Sendable {
    /// Returns the next elements, which may be none; nil at the end.
    typealias Source = () async throws -> [Element]?

    let makeSource: @Sendable () -> Source

    /// The state of one loop.
    public struct AsyncIterator: AsyncIteratorProtocol {
        fileprivate var source: Source?
        fileprivate var buffer: IndexingIterator<[Element]> = [].makeIterator()

        public mutating func next() async throws -> Element? {
            while true {
                try Task.checkCancellation()
                if let element = buffer.next() { return element }
                guard let elements = try await source?() else {
                    source = nil
                    return nil
                }
                buffer = elements.makeIterator()
            }
        }
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(source: makeSource()) }
}
