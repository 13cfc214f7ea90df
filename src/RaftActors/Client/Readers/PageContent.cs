namespace RaftActors.Internal.Client.Readers;

/// <summary>What a page is asked for. The numbers are sent.</summary>
internal enum PageContent : byte
{
    /// <summary>Only how far the member has applied.</summary>
    Index = 0,
    Commands = 1,
    CommandsAndEvents = 2,
}
