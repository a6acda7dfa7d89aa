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

        /// Runs on the loop's actor, so that a buffered element costs no switch of threads.
        public mutating func next(isolation: isolated (any Actor)?) async throws -> Element? {
            while true {
                try Task.checkCancellation()
                if let element = buffer.next() { return element }
                // Reading and parsing leave the actor. Nothing else can use this iterator meanwhile.
                nonisolated(unsafe) let fetch = source
                guard let elements = try await unsafe fetch?() else {
                    source = nil
                    return nil
                }
                buffer = elements.makeIterator()
            }
        }

        public mutating func next() async throws -> Element? { try await next(isolation: nil) }
    }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(source: makeSource()) }
}
