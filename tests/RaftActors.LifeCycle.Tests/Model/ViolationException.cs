using System.Diagnostics.CodeAnalysis;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>The service has broken a promise. A plan is shrunk for as long as the same <paramref name="rule"/> is broken.</summary>
public sealed class ViolationException(string rule, string details) : Exception($"{rule}: {details}")
{
    public string Rule => rule;

    public static void ThrowUnless([DoesNotReturnIf(false)] bool holds, string rule, Func<string> details)
    {
        if (!holds)
        {
            throw new ViolationException(rule, details());
        }
    }
}
