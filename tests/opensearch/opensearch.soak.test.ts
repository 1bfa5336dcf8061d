// @requires java-17 jdk maven openssl
import './opensearch.full.test.ts';
