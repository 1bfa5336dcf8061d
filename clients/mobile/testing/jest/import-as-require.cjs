/** Metro implements `import()`, but Jest's CommonJS runtime does not. */
module.exports = ({ template }) => ({
  visitor: {
    Import({ parentPath }) {
      const [name] = parentPath.node.arguments;
      parentPath.replaceWith(
        template.expression.ast`Promise.resolve().then(() => require(${name}))`,
      );
    },
  },
});
