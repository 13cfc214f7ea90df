using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using RaftActors.Internal.Values;
using RaftActors.TestKit;

namespace RaftActors.Tests.Values;

/// <summary>The serializer has an assembly of its own, and neither applications nor stored names can tell.</summary>
[Trait("Tier", "Quick")]
public sealed class SerializerAssemblySpec
{
    [Theory]
    [InlineData(typeof(RaftStream))]
    [InlineData(typeof(LocalCluster))]
    public void Other_assemblies_must_use_only_its_entry_points(Type ofAssembly)
    {
        using PEReader file = new(File.OpenRead(ofAssembly.Assembly.Location));
        MetadataReader metadata = file.GetMetadataReader();
        string[] used =
        [
            .. metadata.TypeReferences.Select(metadata.GetTypeReference)
                .Select(type => $"{metadata.GetString(type.Namespace)}/{metadata.GetString(type.Name)}"),
        ];

        Assert.Contains("RaftActors.Internal.Values/Shape", used);
        Assert.DoesNotContain(used, name => name.StartsWith("RaftActors.Internal.Values.", StringComparison.Ordinal));
    }

    [Fact]
    public void An_assembly_that_uses_only_its_attributes_must_belong_to_the_application()
    {
        PersistedAssemblyBuilder builder = new(new AssemblyName("OnlyContracts"), typeof(object).Assembly);
        TypeBuilder type = builder.DefineDynamicModule("OnlyContracts").DefineType("Contracts.Voucher", TypeAttributes.Public);
        type.SetCustomAttribute(new CustomAttributeBuilder(typeof(FormerNameAttribute).GetConstructors()[0], ["FormerVoucher"]));
        type.CreateType();
        using MemoryStream image = new();
        builder.Save(image);
        Assembly contracts = Assembly.Load(image.ToArray());

        Assert.DoesNotContain(contracts.GetReferencedAssemblies(), reference => reference.Name == "RaftActors");
        Assert.Same(contracts, Assert.Single(ApplicationTypes.Named("FormerVoucher", typeof(object))).Assembly);
    }

    [Theory]
    [InlineData(nameof(ValueCodec))]
    [InlineData(nameof(RaftSerializationException))]
    [InlineData(nameof(RaftStreams))]
    public void Stored_names_must_not_reach_the_types_of_the_runtime(string name) =>
        Assert.Empty(ApplicationTypes.Named(name, typeof(object)));
}
