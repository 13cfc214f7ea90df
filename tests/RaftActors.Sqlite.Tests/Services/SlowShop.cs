namespace RaftActors.Sqlite.Tests.Services;

/// <summary>A <see cref="Shop"/> on a <see cref="SlowDisk"/>.</summary>
internal sealed class SlowShop(ShopBuild build, SlowDisk disk)
    : IStateMachine<IShopCommand>,
        IStateOnDisk,
        ITimedApply<Sell, long>,
        ITimedApply<SellLater, bool>,
        IApply<Poison, bool>,
        IAnswer<Sold, long>
{
    private readonly Shop _shop = new(build);

    public int StateMachineVersion => _shop.StateMachineVersion;

    public IStateStore OpenStore(string directory) => disk.Wrap(((IStateOnDisk)_shop).OpenStore(directory));

    public void OnVersionRaised(int previous, int current) => _shop.OnVersionRaised(previous, current);

    public long Apply(Sell command, IApplyContext context) => _shop.Apply(command, context);

    public bool Apply(SellLater command, IApplyContext context) => _shop.Apply(command, context);

    public bool Apply(Poison command) => _shop.Apply(command);

    public long Answer(Sold query) => _shop.Answer(query);
}
