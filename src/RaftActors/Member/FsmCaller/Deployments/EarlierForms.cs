using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>
/// The ways in which earlier builds of the application can have encoded one command: with former names, and without the members that
/// have the value which old data gets, or that a deployment has left out. A key keeps only a digest of its command, so the forms are tried
/// until one has that digest.
/// </summary>
/// <remarks>
/// A choice is made for a declaration, and holds for all of its instances. The key's outline usually settles every choice. Without one,
/// the forms with the fewest changes are tried first.
/// </remarks>
internal sealed class EarlierForms
{
    // Nothing is applied during the search, so it is bounded.
    private const int MaxForms = 4096;
    private const int MinForms = 16;
    private const int MaxBytes = 4 << 20;

    private readonly Shape _declared;
    private readonly ExtendedActorSystem _system;
    private readonly byte[] _current;
    private readonly string[]? _outline;
    private readonly FormWriter _form;
    private int _formsLeft;

    /// <exception cref="NewerVersionNeededException">The command is from a later build.</exception>
    public EarlierForms(Shape declared, ExtendedActorSystem system, ReadOnlyMemory<byte> command, string? outline)
    {
        (_declared, _system) = (declared, system);
        _outline = outline?.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        // The sender may be an earlier build too.
        _current = Normalize(command);
        _form = new FormWriter(_current, declared, _outline);
        _formsLeft = Math.Clamp(MaxBytes / _current.Length, MinForms, MaxForms);
    }

    /// <summary>Whether one of the forms has this digest, and the types that the outline names.</summary>
    /// <exception cref="NewerVersionNeededException">The first command has a name that this build lacks, so it cannot be told.</exception>
    public bool Include(ulong digest) => (_form.HasStoredRoot && SearchAll(digest)) || (_form.UnknownNames is [var name, ..]
        ? throw new NewerVersionNeededException($"The first has {TypeNames.LastSegment(name)}, which this build does not have.")
        : false);

    private bool SearchAll(ulong digest)
    {
        _form.WriteReadable();

        // Members are usually added at the end.
        FormWriter.Choice[] choices = [.. _form.Choices.Reverse()];
        int probesLeft = _formsLeft;
        foreach (FormWriter.Choice member in choices.Where(c => c.IsMember))
        {
            string? name = member.Name;
            member.Options.RemoveAll(option => _outline?.Contains(option) == false);
            if (member.IsAddedLater || ((member.Options.Count == 0 || probesLeft-- > 0) && IsRedundant(member)))
            {
                member.Options.Add(null);
            }
            else if (member.Options.Count == 0)
            {
                // It may be part of a member that is left out.
                member.Options.Add(name);
            }
        }

        Array.ForEach(choices, c => c.Name = c.Options[0]);
        FormWriter.Choice[] open = Array.FindAll(choices, c => c.Options.Count > 1);
        for (int changes = 0; changes <= open.Length && _formsLeft > 0; changes++)
        {
            if (Search(open, changes, digest) || (changes == 1 && SearchLast(open, digest)))
            {
                return true;
            }
        }

        return false;
    }

    private byte[] Normalize(ReadOnlyMemory<byte> command) =>
        ValueFormat.Write(ValueFormat.Decode(command, _declared, ValueUse.Request, _system), _declared, ValueUse.Request, _system);

    /// <summary>Whether the command is read as the same without this member.</summary>
    private bool IsRedundant(FormWriter.Choice member)
    {
        string? name = member.Name;
        member.Name = null;
        try
        {
            return KeyedCommand.DigestOf(Normalize(_form.WriteReadable().ToArray())) == KeyedCommand.DigestOf(_current);
        }
        catch (Exception e) when (e is InvalidDataException or RaftSerializationException)
        {
            return false;
        }
        finally
        {
            member.Name = name;
        }
    }

    private bool Search(ReadOnlySpan<FormWriter.Choice> open, int changes, ulong digest)
    {
        if (changes == 0)
        {
            return Matches(digest);
        }

        for (int i = 0; i <= open.Length - changes && _formsLeft > 0; i++)
        {
            foreach (string? name in open[i].Options.Skip(1))
            {
                open[i].Name = name;
                if (Search(open[(i + 1)..], changes - 1, digest))
                {
                    return true;
                }
            }

            open[i].Name = open[i].Options[0];
        }

        return false;
    }

    /// <summary>Changes more and more of the last declarations: one deployment may have added too many to try all combinations.</summary>
    private bool SearchLast(FormWriter.Choice[] open, ulong digest)
    {
        foreach (FormWriter.Choice choice in open.TakeWhile(_ => _formsLeft > 0))
        {
            choice.Name = choice.Options[^1];
            if (Matches(digest))
            {
                return true;
            }
        }

        Array.ForEach(open, c => c.Name = c.Options[0]);
        return false;
    }

    private bool Matches(ulong digest)
    {
        _formsLeft--;
        ReadOnlySpan<byte> form = _form.WriteEarlier(out bool hasStoredTypes);
        return hasStoredTypes && KeyedCommand.DigestOf(form) == digest
            && (_outline is not [.., ['=', ..] places] || places == KeyedCommand.PlacesIn(form));
    }
}
