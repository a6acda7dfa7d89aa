package import SegmentLog

/// The files of one directory, in which compressed segments look uncompressed. One instance per thread.
package typealias DirectoryDisk = CompressedDisk<DirectoryFiles>

extension CompressedDisk where Files == DirectoryFiles {
    /// Opens the directory, which must exist. If it is read-only, what would change a file traps.
    package convenience init(path: String, isReadOnly: Bool = false) throws(SystemError) {
        self.init(try DirectoryFiles(path: path, isReadOnly: isReadOnly))
    }

    package var path: String { files.path }

    /// Bytes that may still be written to the file system, and bytes of all of it.
    package func room() throws(DiskError) -> (free: UInt64, total: UInt64) { try files.room() }

    /// Closes all descriptors, and forgets what was read through them.
    package func closeFiles() {
        files.closeFiles()
        clearCache()
    }
}
