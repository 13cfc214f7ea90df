using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace RaftActors.Hosting.Tests.Operations;

internal static class Wait
{
    public static async Task UntilAsync(Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "")
    {
        Stopwatch time = Stopwatch.StartNew();
        while (!await holds())
        {
            Assert.True(time.Elapsed < TimeSpan.FromMinutes(2), $"Timed out waiting for {what}");
            await Task.Delay(50);
        }
    }
}
