using System.Numerics;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>The members of an object that the stored data had, by their position in <see cref="ObjectShape.Members"/>.</summary>
internal struct FoundMembers
{
    private ulong _first64;
    private HashSet<int>? _others;

    public readonly int Count => BitOperations.PopCount(_first64) + (_others?.Count ?? 0);

    public readonly bool Has(int member) => member < 64 ? (_first64 & (1UL << member)) != 0 : _others?.Contains(member) == true;

    public void Add(int member)
    {
        if (member < 64)
        {
            _first64 |= 1UL << member;
        }
        else
        {
            (_others ??= []).Add(member);
        }
    }
}
