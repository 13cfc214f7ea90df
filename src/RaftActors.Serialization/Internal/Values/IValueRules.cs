namespace RaftActors.Internal.Values;

/// <summary>All that a <see cref="ValueCodec"/> needs from the runtime. Thread-safe.</summary>
internal interface IValueRules
{
    /// <summary>False for a type that a program of release 0.2.0 cannot have had. Nothing is tolerated for its sake.</summary>
    bool MayBeOld(Type type);

    /// <summary>Reports what is tolerated for the sake of programs of release 0.2.0. Findings may be repeated.</summary>
    void Warn(IEnumerable<string> findings);
}
