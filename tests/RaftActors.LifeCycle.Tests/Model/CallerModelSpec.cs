using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>A correct service never shows that the model notices these faults.</summary>
public sealed class CallerModelSpec
{
    private static readonly Route Writes = new(1, "orders", IsWrite: true);

    private readonly CallerModel _model = new(new Damage
    {
        MayFail = route => route == Writes,
        Worst = node => node == 1 ? HealthStatus.Unhealthy : HealthStatus.Degraded,
    });

    [Fact]
    public void Only_the_requests_that_a_mistake_concerns_may_fail()
    {
        _model.Failed(Writes, 0, "timeout");

        MustBreak(CallerModel.InnocentFails, () => _model.Failed(Writes with { Stream = "t1" }, 0, "timeout"));
    }

    [Fact]
    public void A_node_that_keeps_failing_its_writers_must_not_be_healthy()
    {
        _model.Failed(Writes, 0, "timeout");
        _model.Failed(Writes, 9, "timeout");
        _model.VerifyHealth(1, 9, HealthStatus.Healthy, isLive: true, "");
        _model.Succeeded(Writes with { IsWrite = false }, 10);
        _model.Failed(Writes, 12, "timeout");
        _model.VerifyHealth(1, 12, HealthStatus.Degraded, isLive: true, "");

        MustBreak(CallerModel.TooGood, () => _model.VerifyHealth(1, 12, HealthStatus.Healthy, isLive: true, ""));
    }

    [Fact]
    public void A_node_must_not_leave_the_service_or_ask_for_a_restart_without_need()
    {
        _model.Succeeded(Writes, 0);
        _model.VerifyHealth(1, 9, HealthStatus.Unhealthy, isLive: true, "");

        MustBreak(CallerModel.TooBad, () => _model.VerifyHealth(1, 12, HealthStatus.Unhealthy, isLive: true, ""));
        MustBreak(CallerModel.TooBad, () => _model.VerifyHealth(2, 0, HealthStatus.Unhealthy, isLive: true, ""));
        MustBreak(CallerModel.TooBad, () => _model.VerifyHealth(2, 0, HealthStatus.Degraded, isLive: false, ""));
    }

    private static void MustBreak(string rule, Action check) => Assert.Equal(rule, Assert.Throws<ViolationException>(check).Rule);
}
