using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.ValueGeneration;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>
/// Derives generated keys from the log entry. Each context has generators of its own: EF Core orders inserts by their temporary keys,
/// which would otherwise depend on what else the process has done.
/// </summary>
internal sealed class StateValueGenerators(ValueGeneratorSelectorDependencies dependencies, IDbContextOptions options)
    : RelationalValueGeneratorSelector(dependencies), IValueGeneratorCache
{
    private static readonly Dictionary<Type, Type> OfEf = new()
    {
        [typeof(GuidValueGenerator)] = typeof(Guid),
        [typeof(SequentialGuidValueGenerator)] = typeof(Guid),
        [typeof(TemporaryGuidValueGenerator)] = typeof(Guid),
        [typeof(StringValueGenerator)] = typeof(string),
        [typeof(BinaryValueGenerator)] = typeof(byte[]),
    };

    private readonly Dictionary<(IProperty, ITypeBase), ValueGenerator?> _generators = [];

    public override IValueGeneratorCache Cache => this;

    public ValueGenerator? GetOrAdd(IProperty property, ITypeBase typeBase, Func<IProperty, ITypeBase, ValueGenerator?> factory)
    {
        if (!_generators.TryGetValue((property, typeBase), out ValueGenerator? generator))
        {
            // The model may name one of EF Core's generators.
            generator = factory(property, typeBase);
            generator = generator is not null && OfEf.TryGetValue(generator.GetType(), out Type? type) ? Like(generator, type) : generator;
            _generators[(property, typeBase)] = generator;
        }

        return generator;
    }

    protected override ValueGenerator? FindForType(IProperty property, ITypeBase typeBase, Type clrType)
    {
        ValueGenerator? generator = base.FindForType(property, typeBase, clrType);
        return generator is not null && OfEf.ContainsValue(clrType) ? Like(generator, clrType) : generator;
    }

    private FromEntry Like(ValueGenerator generator, Type type) =>
        new(StateExtension.Of(options), type, generator.GeneratesTemporaryValues);

    private sealed class FromEntry(StateExtension state, Type type, bool isTemporary) : ValueGenerator
    {
        public override bool GeneratesTemporaryValues => isTemporary;

        protected override object NextValue(EntityEntry entry)
        {
            Guid id = state.NewGuid();
            return type == typeof(Guid) ? id : type == typeof(string) ? id.ToString() : id.ToByteArray();
        }
    }
}
