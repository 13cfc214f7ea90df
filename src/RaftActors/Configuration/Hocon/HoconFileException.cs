namespace RaftActors.Configuration;

/// <summary>
/// A configuration file cannot be read, or is not HOCON. The message names file, line and column, and what is allowed there.
/// </summary>
public sealed class HoconFileException : RaftActorsException
{
    /// <summary>Creates an exception about a position in a file.</summary>
    /// <param name="file">The file.</param>
    /// <param name="line">The line, from 1.</param>
    /// <param name="column">The column, from 1.</param>
    /// <param name="problem">What is wrong there, and what is allowed.</param>
    /// <param name="innerException">What caused it.</param>
    public HoconFileException(string file, int line, int column, string problem, Exception? innerException = null)
        : base($"{file}, line {line}, column {column}: {problem}", innerException)
    {
        File = file;
        Line = line;
        Column = column;
    }

    /// <summary>Creates an exception about a whole file.</summary>
    /// <param name="file">The file.</param>
    /// <param name="problem">What is wrong with it.</param>
    /// <param name="innerException">What caused it.</param>
    public HoconFileException(string file, string problem, Exception? innerException = null)
        : base($"The configuration file {file} cannot be read: {problem}", innerException) => File = file;

    /// <summary>The file.</summary>
    public string File { get; }

    /// <summary>The line, from 1; 0 when the whole file is meant.</summary>
    public int Line { get; }

    /// <summary>The column, from 1; 0 when the whole file is meant.</summary>
    public int Column { get; }
}
