/// A value that one reader at a time may use. A driver with threads supplies a real lock.
package protocol ReaderLock<Value>: AnyObject {
    associatedtype Value: Sendable

    func withLock<Result: Sendable>(_ body: (inout Value) -> Result) -> Result
}

/// The lock of readers that all run on one thread.
final class NoLock<Value: Sendable>: ReaderLock {
    private var value: Value

    init(_ value: Value) { self.value = value }

    func withLock<Result: Sendable>(_ body: (inout Value) -> Result) -> Result { body(&value) }
}

/// Everything that a node's readers keep of columns. A reader that needs both locks takes the
/// catalogue's first.
///
/// With a cache for each reader, every one would need all links and the tail. Filters and sums run
/// outside the locks, on arrays that never change. Encoding and loading links hold the catalogue's
/// lock, so other reads of columns can wait for one slice's work.
package struct SharedColumns {
    let catalogue: any ReaderLock<BlockCatalogue>
    let sections: any ReaderLock<SectionCache>

    package init(catalogue: any ReaderLock<BlockCatalogue>, sections: any ReaderLock<SectionCache>)
    {
        self.catalogue = catalogue
        self.sections = sections
    }

    /// Columns for readers on one thread.
    package init(_ settings: ColumnSettings) {
        self.init(
            catalogue: NoLock(BlockCatalogue(settings)),
            sections: NoLock(SectionCache(byteLimit: settings.memoryBytes)))
    }

    package var heldBytes: Int {
        catalogue.withLock { $0.heldBytes + sections.withLock { $0.byteCount } }
    }
}
