namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>An <see cref="IStateOnDisk"/> whose engine can make a store of a file from elsewhere.</summary>
internal interface IImportsFiles
{
    /// <summary>Checks the file, and writes its data as a store without records. It blocks, and does not change the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="folder">An empty folder for the store.</param>
    /// <param name="mustRepeat">Other nodes import the file too, and must get the same result.</param>
    /// <param name="onProgress">Hears in words what is being done, very often.</param>
    /// <param name="cancellation">Ends it quickly.</param>
    /// <exception cref="RaftActorsException">The file cannot be imported. The message lists why.</exception>
    LoadedFile Load(string path, string folder, bool mustRepeat, Action<string> onProgress, CancellationToken cancellation);
}
